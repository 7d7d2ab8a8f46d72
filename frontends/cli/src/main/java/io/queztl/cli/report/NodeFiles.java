package io.queztl.cli.report;

import io.queztl.api.VmEvent;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.store.access.AuditLog;
import io.queztl.store.vm.LogMessages;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.TransientLogs;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/** What a report takes from a node's files. It needs neither a daemon nor a runner. */
final class NodeFiles {
    private static final int MAX_VMS = 100;
    private static final int MAX_ENTRIES = 1000;
    private static final int MAX_JSON_BYTES = 1 << 20;
    private static final int VM_LOG_BYTES = 64 << 10;

    private static final Map<String, Allowed> VM_FILES =
            Map.of(
                    "spec.json", Allowed.DESCRIPTION,
                    "vm.json", Allowed.METADATA,
                    "run.json", Allowed.RUN);

    private final Home home;
    private final Report report;

    NodeFiles(Home home, Report report) {
        this.home = home;
        this.report = report;
    }

    /** Adds a folder for each stored VM, and Queztl's messages about the other detached VMs. */
    void addVms() throws IOException {
        for (StoredVm vm : newest("stored VMs", VmStore.of(home).unsorted(), StoredVm::folder)) {
            String folder = "vms/" + vm.title() + "/";
            VM_FILES.forEach((name, allowed) ->
                    report.add(folder + name, () -> json(vm.folder().resolve(name), allowed)));
            report.add(folder + "messages.log", () -> messages(vm.log()));
        }
        for (Path log : newest("logs of other VMs", TransientLogs.all(home), path -> path)) {
            report.add("logs/vms/" + log.getFileName(), () -> messages(log));
        }
    }

    private <T> List<T> newest(String what, List<T> all, Function<T, Path> file) {
        if (all.size() > MAX_VMS) {
            report.omit(
                    what, "only the newest %d of %d are included".formatted(MAX_VMS, all.size()));
        }
        // Each time is read once, since it may change during the sort.
        return all.stream()
                .map(each -> Map.entry(file.apply(each).toFile().lastModified(), each))
                .sorted(Comparator.comparingLong(each -> -each.getKey()))
                .limit(MAX_VMS)
                .map(Map.Entry::getValue)
                .toList();
    }

    private static String json(Path file, Allowed allowed)
            throws IOException, Json.SyntaxException {
        if (!isPresent(file)) {
            return "";
        }
        try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
            String text = new String(in.readNBytes(MAX_JSON_BYTES), StandardCharsets.UTF_8);
            return Json.pretty(allowed.filter(Json.parse(text)));
        }
    }

    private static String messages(Path log) throws IOException {
        return isPresent(log) ? LogMessages.last(log, VM_LOG_BYTES) : "";
    }

    /** Refuses a link, which a VM's process may have pointed at a secret, and a pipe. */
    private static boolean isPresent(Path file) throws IOException {
        if (Files.notExists(file, LinkOption.NOFOLLOW_LINKS)) {
            return false;
        }
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException("it is not a regular file, or its folder cannot be read");
        }
        return true;
    }

    /** Adds the ends of the logs of the daemon and the link. */
    void addLogs() {
        Path folder = VmStore.of(home).logs();
        for (String name : List.of("daemon.log", "daemon.log.1", "link.log", "link.log.1")) {
            report.add("logs/" + name, () -> end(folder.resolve(name)));
        }
    }

    private static String end(Path log) throws IOException {
        if (!isPresent(log)) {
            return "";
        }
        try (InputStream in = Files.newInputStream(log, LinkOption.NOFOLLOW_LINKS)) {
            long start = Math.max(0, Files.size(log) - Report.MAX_FILE_CHARACTERS);
            in.skipNBytes(start);
            String text =
                    new String(in.readNBytes(Report.MAX_FILE_CHARACTERS), StandardCharsets.UTF_8);
            return start == 0 ? text : text.substring(text.indexOf('\n') + 1);
        }
    }

    String events() throws IOException, InterruptedException {
        List<VmEvent> events = new ArrayList<>();
        VmStore.of(home).journal().watch(Instant.EPOCH, events::add, () -> false);
        return lines(
                events.subList(Math.max(0, events.size() - MAX_ENTRIES), events.size()),
                Allowed.EVENT);
    }

    String audit() throws IOException {
        return lines(new AuditLog(home).tail(MAX_ENTRIES), Allowed.AUDIT_ENTRY);
    }

    /** Returns a line of JSON for each record. */
    String lines(List<? extends Record> records, Allowed allowed) {
        RecordJson json = RpcJson.of(home);
        return records.stream()
                .map(each -> Json.write(allowed.filter(json.write(each))))
                .collect(Collectors.joining("\n"));
    }
}
