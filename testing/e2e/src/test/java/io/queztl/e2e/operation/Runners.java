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
        Map<String, Runner> running = new HashMap<>();
        for (Host host : site.hosts) {
            String[] files =
                    host.reach("run/queztl").toFile().list((_, name) -> name.endsWith(".sock"));
            for (String file : files != null && host.isOn() ? files : new String[0]) {
                if (id(host, file.replace(".sock", "")) instanceof String id) {
                    Runner runner =
                            new Runner(
                                    host.reach("run/queztl/" + file),
                                    host.reach("data/queztl/vms/names/" + id));
                    // A migration can have moved the guest since the first one has answered.
                    if (runner.runs()
                            && running.put(id, runner) instanceof Runner first
                            && first.runs()) {
                        return new Violation(
                                Rule.RUNS_TWICE, first.socket + " and " + runner.socket);
                    }
                }
            }
        }
        return null;
    }

    /** Returns the target of the name's link, which is {@code ../ID}. */
    private static @Nullable String id(Host host, String name) {
        try {
            return Files.readSymbolicLink(host.reach("data/queztl/vms/names/" + name)).toString();
        } catch (IOException e) {
            return null; // it has just been renamed or deleted
        }
    }

    private record Runner(Path socket, Path folder) {
        boolean runs() {
            try {
                return !isSwitchingOver() && ask("info", Map.of(), "state").equals("running");
            } catch (IOException | JacksonException e) {
                return false; // it has ended
            }
        }

        /** A source reports no pause for its downtime, which lasts until the target has replied. */
        private boolean isSwitchingOver() throws IOException {
            Path place = folder.resolve("place.json");
            return Files.exists(place)
                    && Rest.JSON.readTree(place).path("migration").asString(null)
                            instanceof String migration
                    && ask(
                                    "migration status",
                                    Map.of("migration", migration, "waitMillis", 0),
                                    "phase")
                            .equals("switchover");
        }

        private String ask(String command, Map<String, Object> arguments, String field)
                throws IOException {
            String request =
                    Rest.JSON.writeValueAsString(
                            Map.of("command", command, "arguments", arguments));
            String line = Rest.exchange(socket, request + "\n", LIMIT, text -> text.endsWith("\n"));
            return Rest.JSON.readTree(line).path("result").path(field).asString("");
        }
    }
}
