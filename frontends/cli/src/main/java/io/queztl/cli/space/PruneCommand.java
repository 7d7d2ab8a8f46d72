package io.queztl.cli.space;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Confirmation;
import io.queztl.cli.common.Table;
import io.queztl.linux.Reasons;
import io.queztl.node.LocalNode;
import io.queztl.node.space.Category;
import io.queztl.node.space.Inventory;
import io.queztl.node.space.Item;
import io.queztl.node.space.Usage;
import io.queztl.runner.ExitStatus;
import io.queztl.store.access.OwnerAudit;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl prune}: deletes the VMs that have ended, or other items that nothing needs. */
@Command(
        name = "prune",
        description = {
            "Deletes all persistent VMs that have ended and have no restart policy, with their disks. Disks of --persist are not deleted.",
            "With KIND, deletes the items of that kind that no VM, snapshot, pool or group needs; 'queztl df' lists the kinds. In a cluster, it deletes the VMs of all nodes, and the other items of this node."
        },
        mixinStandardHelpOptions = true)
public final class PruneCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            paramLabel = "KIND",
            completionCandidates = Kinds.class,
            description = "what to delete: ${COMPLETION-CANDIDATES} (default: vms)")
    private List<String> kinds = new ArrayList<>();

    @Option(
            names = "--cache",
            description = "delete all that is downloaded or made again when it is needed")
    private boolean cache;

    @Option(
            names = {"-a", "--all"},
            description =
                    "the same as 'vms logs --cache'; other data is deleted only if its KIND is named")
    private boolean all;

    @Option(
            names = {"-n", "--dry-run"},
            description = "print what would be deleted, and delete nothing")
    private boolean dryRun;

    @Option(
            names = {"-f", "--force"},
            description = "do not ask for confirmation; required without a terminal")
    private boolean force;

    /** The names of the kinds that can be pruned. */
    static final class Kinds implements Iterable<String> {
        static Stream<Category> all() {
            return Arrays.stream(Category.values())
                    .filter(kind -> kind.loss() != Category.Loss.NEVER);
        }

        @Override
        public Iterator<String> iterator() {
            return all().map(Category::toString).iterator();
        }
    }

    /** Creates the command. */
    public PruneCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    /** Without these, the command prints only the names of VMs. */
    private boolean namesKinds() {
        return all || cache || !kinds.isEmpty();
    }

    private Set<Category> selected() {
        Set<Category> selected = EnumSet.noneOf(Category.class);
        for (String name : kinds) {
            selected.add(
                    Kinds.all()
                            .filter(kind -> kind.toString().equals(name))
                            .findAny()
                            .orElseThrow(() ->
                                    CommandException.usage(
                                            "cannot prune '%s'; expected one of %s."
                                                    .formatted(
                                                            name,
                                                            String.join(", ", new Kinds())))));
        }
        if (all || cache) {
            Kinds.all().filter(kind -> kind.loss() == Category.Loss.TIME).forEach(selected::add);
        }
        if (all) {
            selected.add(Category.LOGS);
        }
        if (all || !namesKinds()) {
            selected.add(Category.VMS);
        }
        return selected;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Set<Category> selected = selected();
        Inventory inventory = new Inventory(home, selected);
        List<Item> found = new ArrayList<>();
        for (Category category : selected) {
            found.addAll(inventory.items(category));
        }
        List<Item> planned = found.stream().filter(item -> item.kept() == null).toList();
        Usage usage = namesKinds() ? new Usage(withWarmStarts(found, selected, inventory)) : null;
        if (!dryRun && !planned.isEmpty() && !force && !Confirmation.ask(io, warning(planned))) {
            return ExitStatus.REFUSED;
        }
        List<Item> deleted = new ArrayList<>();
        int status = ExitStatus.OK;
        if (dryRun) {
            planned.forEach(this::print);
        } else {
            status = delete(planned, deleted);
        }
        if (usage != null) {
            io.err()
                    .println(
                            summary(
                                    usage.freedBy(dryRun ? planned : deleted),
                                    found.size() - planned.size()));
        }
        return status;
    }

    /** They hold links to the disks of images, and go with those. */
    private static List<Item> withWarmStarts(
            List<Item> items, Set<Category> selected, Inventory inventory)
            throws IOException, InterruptedException {
        return selected.contains(Category.WARM)
                ? items
                : Stream.concat(items.stream(), inventory.items(Category.WARM).stream()).toList();
    }

    private String summary(long freed, int kept) {
        return "queztl: %s %s%s."
                .formatted(
                        dryRun ? "this would free" : "freed",
                        freed == 0 ? "nothing" : Table.size(freed),
                        kept == 0
                                ? ""
                                : "; 'queztl df -v' says why %s"
                                        .formatted(
                                                kept == 1 ? "1 item stays" : kept + " items stay"));
    }

    private static String warning(List<Item> items) {
        StringBuilder text = new StringBuilder();
        byCategory(items)
                .forEach((category, some) ->
                        text.append(
                                "This deletes %s%s: %s.\n"
                                        .formatted(
                                                category.description(),
                                                category.loss() == Category.Loss.DATA
                                                        ? ", for good"
                                                        : "",
                                                String.join(
                                                        ", ",
                                                        some.stream().map(Item::name).toList()))));
        return text.toString().stripTrailing();
    }

    private static Map<Category, List<Item>> byCategory(List<Item> items) {
        return items.stream()
                .collect(Collectors.groupingBy(Item::category, TreeMap::new, Collectors.toList()));
    }

    /**
     * Deletes the planned items that are still not needed: the user may have taken long to answer.
     */
    private int delete(List<Item> planned, List<Item> deleted)
            throws IOException, InterruptedException {
        int status = ExitStatus.OK;
        for (Map.Entry<Category, List<Item>> some : byCategory(planned).entrySet()) {
            // A VM is deleted by its id, and refuses by itself if it runs again.
            List<Item> now =
                    some.getKey() == Category.VMS
                            ? some.getValue()
                            : new Inventory(home, Set.of()).items(some.getKey());
            Set<List<Object>> unneeded =
                    now.stream()
                            .filter(item -> item.kept() == null)
                            .map(PruneCommand::identity)
                            .collect(Collectors.toSet());
            List<Item> items =
                    some.getValue().stream()
                            .filter(item -> unneeded.contains(identity(item)))
                            .toList();
            if (some.getKey() == Category.VOLUMES) {
                deleteVolumes(items, deleted);
                continue;
            }
            for (Item item : items) {
                status = Math.max(status, delete(item, deleted));
            }
        }
        return status;
    }

    private static List<Object> identity(Item item) {
        return List.of(item.name(), item.paths());
    }

    /** Deleting them one by one would read all VMs for each. */
    private void deleteVolumes(List<Item> items, List<Item> deleted) {
        Map<String, Item> named = new LinkedHashMap<>();
        items.forEach(item -> named.put(item.name(), item));
        new LocalNode(home)
                .volumes()
                .removeUnused(
                        List.copyOf(named.keySet()),
                        name -> report(Objects.requireNonNull(named.get(name)), deleted));
    }

    private void report(Item item, List<Item> deleted) {
        deleted.add(item);
        OwnerAudit.ofCommand(home).done("host.prune", item.category() + " " + item.name());
        print(item);
    }

    private int delete(Item item, List<Item> deleted) throws InterruptedException {
        try {
            item.removal().run();
            report(item, deleted);
        } catch (CommandException e) {
            // It may have come into use, or been deleted, in the meantime.
            if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.NOT_FOUND) {
                return io.fail(e.code(), e.getMessage());
            }
        } catch (IOException e) {
            return io.fail(
                    ErrorCode.HOST_FAILURE,
                    "cannot delete %s: %s.".formatted(item.name(), Reasons.of(e)));
        }
        return ExitStatus.OK;
    }

    private void print(Item item) {
        io.lines().println(namesKinds() ? item.category() + " " + item.name() : item.name());
    }
}
