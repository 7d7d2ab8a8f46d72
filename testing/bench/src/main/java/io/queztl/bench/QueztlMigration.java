package io.queztl.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A guest that migrates back and forth between the two nodes of a demo cluster. */
final class QueztlMigration implements MigratingGuest {
    private static final String VM = "bench";

    private final Path folder;
    private final Thread cleanUp = new Thread(this::down);
    private int migrations;

    QueztlMigration(Path folder) {
        this.folder = folder;
        // Ctrl-C on the benchmark must not leave the cluster behind.
        Runtime.getRuntime().addShutdownHook(cleanUp);
    }

    void start(Machine machine, int memoryMib, String append, EchoClient client)
            throws IOException, InterruptedException {
        int port = EchoClient.freePort();
        queztl("cluster", "demo", "-n", "2");
        queztl(
                "run",
                "-d",
                "--name",
                VM,
                "--node",
                "node1",
                "--memory",
                memoryMib + "M",
                "--kernel",
                machine.kernel().toString(),
                "--initrd",
                machine.initrd().toString(),
                "--append",
                append,
                "-p",
                port + ":7/udp");
        client.sendTo(List.of(port));
    }

    @Override
    public Figures migrate() throws IOException, InterruptedException {
        String output = queztl("migrate", "--json", VM, migrations++ % 2 == 0 ? "node2" : "node1");
        Object result = MigratingGuest.parse(output.substring(Math.max(0, output.indexOf('{'))));
        return new Figures(
                (double) MigratingGuest.number(result, "totalMillis"),
                MigratingGuest.number(result, "downtimeMicros") / 1e3,
                MigratingGuest.number(result, "sentBytes"));
    }

    private String queztl(String... arguments) throws IOException, InterruptedException {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                "env",
                                "XDG_DATA_HOME=" + folder,
                                "XDG_RUNTIME_DIR=" + folder,
                                "QUEZTL_DEMO_NODE=node1"));
        command.add(Path.of("queztl").toAbsolutePath().toString());
        command.addAll(List.of(arguments));
        return Tool.run(command);
    }

    private void down() {
        try {
            queztl("cluster", "demo", "--down");
        } catch (IOException | InterruptedException e) {
            System.err.println("bench: cannot remove the demo cluster: " + e.getMessage());
        }
    }

    @Override
    public void close() {
        down();
        Runtime.getRuntime().removeShutdownHook(cleanUp);
    }
}
