package io.queztl.cli.space;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.node.space.Category;
import io.queztl.node.space.Inventory;
import io.queztl.node.space.Item;
import io.queztl.node.space.Usage;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl df}: the disk space that this node's files take. */
@Command(
        name = "df",
        description =
                "Shows the disk space that Queztl uses on this host by kind, and how much 'queztl prune KIND' would free. A file that several items share counts once.",
        mixinStandardHelpOptions = true)
public final class DfCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Option(
            names = {"-v", "--verbose"},
            description = "list each item, and why 'prune' keeps it")
    private boolean verbose;

    @Option(names = "--json", description = "print a JSON array of the kinds, with their items")
    private boolean json;

    /** Creates the command. */
    public DfCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<Item> items =
                new Inventory(home, Set.of())
                        .all().stream().filter(item -> !item.paths().isEmpty()).toList();
        Usage usage = new Usage(items);
        if (json) {
            io.lines()
                    .println(
                            Json.write(
                                    Arrays.stream(Category.values())
                                            .map(kind -> json(kind, of(kind, items), usage))
                                            .toList()));
        } else {
            (verbose ? itemTable(items, usage) : kindTable(items, usage)).print(io.lines());
        }
        return ExitStatus.OK;
    }

    private static List<Item> of(Category kind, List<Item> items) {
        return items.stream().filter(item -> item.category() == kind).toList();
    }

    private static long reclaimable(List<Item> items, Usage usage) {
        return usage.freedBy(items.stream().filter(item -> item.kept() == null).toList());
    }

    private static Table kindTable(List<Item> items, Usage usage) {
        Table table =
                new Table()
                        .left("KIND", 0)
                        .right("ITEMS", 6)
                        .right("SIZE", 6)
                        .right("RECLAIMABLE", 12)
                        .apart("");
        for (Category kind : Category.values()) {
            List<Item> some = of(kind, items);
            if (!some.isEmpty()) {
                table.add(
                        kind,
                        some.size(),
                        Table.size(usage.bytes(some)),
                        Table.size(reclaimable(some, usage)),
                        kind.description());
            }
        }
        table.add(
                "total",
                items.size(),
                Table.size(usage.bytes(items)),
                Table.size(reclaimable(items, usage)),
                "");
        return table;
    }

    private static Table itemTable(List<Item> items, Usage usage) {
        Table table = new Table().left("KIND", 0).apart("NAME").right("SIZE", 6).apart("KEPT");
        for (Item item : items) {
            table.add(
                    item.category(),
                    item.name(),
                    Table.size(usage.bytes(List.of(item))),
                    item.kept());
        }
        return table;
    }

    private static Map<String, Object> json(Category kind, List<Item> items, Usage usage) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("kind", kind.toString());
        members.put("bytes", usage.bytes(items));
        members.put("reclaimableBytes", reclaimable(items, usage));
        members.put("items", items.stream().map(item -> json(item, usage)).toList());
        return members;
    }

    private static Map<String, Object> json(Item item, Usage usage) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("name", item.name());
        members.put("bytes", usage.bytes(List.of(item)));
        if (item.kept() != null) {
            members.put("kept", item.kept());
        }
        return members;
    }
}
