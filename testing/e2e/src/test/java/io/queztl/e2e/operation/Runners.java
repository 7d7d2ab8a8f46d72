package io.queztl.e2e.operation;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** Asks the processes of the VMs themselves whether they run, whatever the daemons believe. */
final class Runners {
    private static final Duration LIMIT = Duration.ofSeconds(5);

    private Runners() {}

    /** Returns a VM that runs on two hosts; null if there is none. */
    static @Nullable Violation twice(Site site) {
        Map<String, Path> running = new HashMap<>();
        for (Host host : site.hosts) {
            String[] files =
                    host.reach("run/queztl").toFile().list((_, name) -> name.endsWith(".sock"));
            for (String file : files != null && host.isOn() ? files : new String[0]) {
                Path socket = host.reach("run/queztl/" + file);
                // A migration can have moved the guest since the first one has answered.
                if (id(host, file.replace(".sock", "")) instanceof String id
                        && runs(socket)
                        && running.put(id, socket) instanceof Path first
                        && runs(first)) {
                    return new Violation(Rule.RUNS_TWICE, first + " and " + socket);
                }
            }
        }
        return null;
    }

    private static @Nullable String id(Host host, String name) {
        try {
            return Files.readSymbolicLink(host.reach("data/queztl/vms/names/" + name)).toString();
        } catch (IOException e) {
            return null; // it has just been renamed or deleted
        }
    }

    private static boolean runs(Path socket) {
        try {
            String line =
                    Rest.exchange(
                            socket, "{\"command\":\"info\"}\n", LIMIT, text -> text.endsWith("\n"));
            return Rest.JSON.readTree(line).at("/result/state").asString("").equals("running");
        } catch (IOException | JacksonException e) {
            return false; // it has ended
        }
    }
}
