package io.queztl.node;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.RecordJson;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmDamage;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** All VMs of this user: those that run, and those that are there also when they do not. */
public final class Vms {
    /** The state of a VM that does not run and whose files cannot be used. */
    public static final String DAMAGED = "damaged";

    private static final String SILENT = "silent";

    private final RuntimeFolder sockets;
    private final VmStore store;

    private Vms(RuntimeFolder sockets, VmStore store) {
        this.sockets = sockets;
        this.store = store;
    }

    /** Those of the user of this environment. */
    public static Vms of(Home home) {
        return new Vms(RuntimeFolder.of(home), VmStore.of(home));
    }

    /** Where those are that are kept. */
    public VmStore store() {
        return store;
    }

    /**
     * What is to be said of a VM in a list. What a VM that runs says of itself comes first.
     *
     * @param state {@code running}, {@code paused}, {@code ending}, {@code silent}, {@code
     *     starting}; or {@code created}, {@code ended} and {@code damaged}, without a process
     * @param reason why it has paused by itself, is silent or is damaged
     * @param ports of the host that lead to it
     * @param id null for a VM that ends with its process
     * @param created when it was made, in UTC
     * @param started when it began to run last
     * @param ended when that was over
     * @param status with which it ended, as {@code queztl run} would have
     * @param outcome how it ended, in two or three words
     * @param restart when it is started again by itself
     * @param health {@code starting}, {@code healthy} or {@code unhealthy}, if somebody wants to
     *     know
     */
    public record Line(
            String name,
            @Nullable Long pid,
            String state,
            @Nullable String reason,
            @Nullable Long cpus,
            @Nullable Long memoryBytes,
            @Nullable Long uptimeSeconds,
            @Nullable List<String> ports,
            @Nullable String id,
            @Nullable String created,
            @Nullable String started,
            @Nullable String ended,
            @Nullable Integer status,
            @Nullable String outcome,
            @Nullable String restart,
            @Nullable String health) {
        private static Line of(Operation.Summary vm, @Nullable StoredVm kept) {
            VmMetadata facts = kept == null ? null : kept.facts();
            VmRun run = kept == null ? null : kept.run();
            boolean runs = vm.pid() != null || vm.state().equals(SILENT);
            return new Line(
                    vm.name(),
                    vm.pid(),
                    vm.state(),
                    vm.reason(),
                    vm.cpus(),
                    vm.memoryBytes(),
                    vm.uptimeSeconds(),
                    vm.ports(),
                    kept == null ? null : kept.id(),
                    facts == null ? null : facts.created().toString(),
                    run == null ? null : run.started().toString(),
                    run == null || runs ? null : text(run.ended()),
                    run == null || runs ? null : run.status(),
                    run == null || runs ? null : run.outcome(),
                    facts == null ? null : facts.restart().toString(),
                    runs ? health(vm, kept) : null);
        }

        /** One that does not answer has had it kept, perhaps. */
        private static @Nullable String health(Operation.Summary vm, @Nullable StoredVm kept) {
            Health last = vm.health() == null && kept != null ? kept.health() : null;
            return last == null ? vm.health() : last.status().text();
        }

        private static @Nullable String text(@Nullable Instant time) {
            return time == null ? null : time.toString();
        }
    }

    /**
     * The VMs that run, by name; then the others, the newest first.
     *
     * @param all whether the others are wanted
     */
    public List<Line> list(boolean all) throws IOException {
        List<Line> lines = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        for (String name : sockets.names()) {
            Operation.Summary summary = summary(name);
            if (summary != null) {
                StoredVm kept = store.find(name);
                // A VM that ends with its process may have the name of one that does not run.
                boolean its = kept != null && name.equals(kept.title()) && kept.running();
                if (kept != null && its) {
                    seen.add(kept.id());
                }
                lines.add(Line.of(summary, its ? kept : null));
            }
        }
        if (all) {
            for (StoredVm kept : store.list()) {
                if (!seen.contains(kept.id())) {
                    Line line = Line.of(still(kept), kept);
                    if (kept.exists()) {
                        lines.add(line);
                    }
                }
            }
        }
        return lines;
    }

    /** The names of those that run; no VM is asked for more, which would take a busy host long. */
    public List<String> names() throws IOException {
        return sockets.names();
    }

    /** One VM, null if it is none of those that are kept and does not run. */
    public @Nullable Line line(String word) {
        StoredVm kept = store.find(word);
        boolean its = kept != null && kept.running();
        Operation.Summary summary = summary(kept != null && its ? kept.title() : word);
        if (summary != null) {
            return Line.of(summary, its ? kept : null);
        }
        return kept == null ? null : Line.of(still(kept), kept);
    }

    /** All that is known of a VM, as members of a JSON object; null if there is none. */
    public @Nullable Map<String, @Nullable Object> inspect(String word) {
        Line line = line(word);
        if (line == null) {
            return null;
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>(RecordJson.PLAIN.write(line));
        if (line.id() != null && !line.state().equals(DAMAGED)) {
            StoredVm kept = store.get(line.id());
            members.put("folder", kept.facts().folder().toString());
            members.put("labels", kept.facts().labels());
            members.put("log", kept.log().toString());
            members.put("spec", VmSpecJson.members(VmSpecJson.read(kept.description())));
        }
        return members;
    }

    private Operation.Summary still(StoredVm kept) {
        String state;
        String reason = null;
        if (!kept.running()) {
            reason = VmDamage.of(kept);
            state = reason != null ? DAMAGED : kept.run() == null ? "created" : "ended";
        } else if (unreachable(kept) != null) {
            state = SILENT;
            reason = "its control socket is gone; 'queztl stop --force' ends it";
        } else {
            state = "starting";
        }
        return new Operation.Summary(kept.title(), null, state, reason, null, null, null);
    }

    /**
     * The process of a running VM whose control socket has been deleted, as at a logout; null if
     * the VM is in any other state.
     */
    public @Nullable ProcessHandle unreachable(StoredVm vm) {
        if (Files.exists(sockets.socket(vm.title()))) {
            return null;
        }
        VmRun run = vm.run();
        if (run == null || run.ended() != null) {
            return null;
        }
        // The record may be of a killed run, and its pid another program's by now.
        return ProcessHandle.of(run.pid())
                .filter(process -> VmLock.isOpenIn(process, vm))
                .orElse(null);
    }

    /** What a VM says of itself; null if it has ended meanwhile. */
    private Operation.@Nullable Summary summary(String name) {
        try (ControlClient client = ControlClient.connect(sockets, name)) {
            try {
                return Operations.ask(client, new Operation.Info());
            } catch (CommandException e) {
                return client.silent()
                        ? new Operation.Summary(name, null, SILENT, null, null, null, null)
                        : null;
            }
        } catch (CommandException e) {
            return null;
        }
    }

    /**
     * Gives a VM another name, whether it runs or not.
     *
     * @param word its name, or the id of one that is kept
     * @throws CommandException if there is none, or the name is another's
     */
    public void rename(String word, String name) {
        VmStore.checkName(name);
        StoredVm kept = store.find(word);
        if (kept != null && !kept.running()) {
            StoredVm _ = store.rename(kept, name);
            return;
        }
        try (ControlClient client = connect(word)) {
            Operation.Done _ = Operations.ask(client, new Operation.Rename(name));
        }
    }

    /**
     * Waits until the command of a VM that has been started runs, unless that takes long or the VM
     * ends before.
     *
     * @param word its name, or the id of one that is kept
     */
    public void awaitCommand(String word) {
        try (ControlClient client = connect(word)) {
            Operation.Done _ = Operations.ask(client, new Operation.Begun());
        } catch (CommandException e) {
            DebugLog.ended(Vms.class, "the wait for a guest", e);
        }
    }

    /**
     * Connects to a VM that runs.
     *
     * @param word its name, or the id of one that is kept
     * @throws CommandException if there is none
     */
    public ControlClient connect(String word) {
        try {
            return ControlClient.connect(sockets, word);
        } catch (CommandException e) {
            StoredVm kept = store.find(word);
            if (kept == null) {
                throw e;
            }
            if (!kept.running()) {
                throw new CommandException(
                        ErrorCode.NOT_FOUND,
                        "the VM '%s' does not run; 'queztl start %s' starts it."
                                .formatted(kept.title(), kept.title()),
                        e);
            }
            return ControlClient.connect(sockets, kept.title());
        }
    }
}
