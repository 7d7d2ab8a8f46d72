package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.tls.Identity;
import io.queztl.cluster.migration.MigrationTarget;
import io.queztl.cluster.peer.TlsPeers;
import io.queztl.e2e.cluster.ClusterFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.node.LocalNode;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Migrations that the target cannot take: one clear error each, and nothing changes. */
@LongTest
class MigrationRefusalTest extends ClusterFixture {
    private void run(String name, String memory) throws Exception {
        node(1).done(
                        "run",
                        "-d",
                        "--local",
                        "--name",
                        name,
                        "-m",
                        memory,
                        "--exec",
                        "sleep 100000");
    }

    private void assertRefused(int status, String message, String vm, String... arguments)
            throws Exception {
        StoredVm stored = VmStore.of(cluster().home(1)).get(vm);
        VmRun run = stored.run();
        List<String> command = new ArrayList<>(List.of("migrate", vm));
        command.addAll(List.of(arguments));

        Queztl.Result result = node(2).run(command.toArray(String[]::new));
        assertThat(result.err().lines().filter(line -> !line.endsWith(": checking")))
                .singleElement()
                .asString()
                .contains(message);
        assertThat(result.status()).isEqualTo(status);
        command.add("--check");
        node(1).refused(status, message, command.toArray(String[]::new));

        assertThat(stored.place()).isEqualTo(Place.FIRST);
        assertThat(stored.run()).isEqualTo(run);
        assertThat(VmStore.of(cluster().home(3)).folder(stored.id())).isNull();
    }

    @Test
    void tooLittleMemory_isRefused() throws Exception {
        String total =
                Files.readAllLines(Path.of("/proc/meminfo")).getFirst().replaceAll("\\D", "");
        // The guest touches little of it.
        run("large", Long.parseLong(total) / 1024 + "M");
        assertRefused(4, "node 'node3' has too little memory", "large", "node3");
    }

    @Test
    void unknownNodeAndTakenName_areRefused() throws Exception {
        run("twin", "192M");
        assertRefused(11, "node 'node9' is not in the cluster", "twin", "node9");
        StoredVm other =
                new LocalNode(cluster().home(3))
                        .create(
                                StoredDefinition.read(
                                                VmStore.of(cluster().home(1)).get("twin"),
                                                cluster().home(1))
                                        .named("twin"),
                                VmStore.newId(),
                                _ -> {});
        node(1).refused(
                        12,
                        "that node has another VM 'twin'",
                        "migrate",
                        "--check",
                        "twin",
                        "node3");
        VmStore.of(cluster().home(3)).remove(other);
        assertThat(node(1).done("migrate", "--check", "twin", "node3"))
                .isEqualTo("twin can migrate to node3\n");
    }

    /** All nodes of a test have one CPU, so the test offers a VM whose guest has seen another. */
    @Test
    void missingCpuFeature_isRefused() throws Exception {
        run("modern", "192M");
        Home home = cluster().home(1);
        StoredVm vm = VmStore.of(home).get("modern");
        RecordJson json = RpcJson.of(home);
        String described = Json.write(json.write(new MigrationEndpoint(home).describe(vm.id())));
        RunnerDescription runner =
                json.read(
                        RunnerDescription.class,
                        (Map<?, ?>)
                                Objects.requireNonNull(
                                        Json.parse(
                                                described.replaceFirst(
                                                        "\"sse2\"", "\"sse2\",\"avx512f\""))));
        MigrationTarget.Offer offer =
                new MigrationTarget.Offer(
                        vm.id(),
                        "modern",
                        StoredDefinition.read(vm, home).spec(),
                        runner,
                        MigrationOptions.DEFAULT,
                        List.of(),
                        0,
                        List.of(),
                        List.of(),
                        List.of(),
                        null);
        MemberFile source = Objects.requireNonNull(MemberFile.read(home));
        MemberFile target = Objects.requireNonNull(MemberFile.read(cluster().home(3)));

        try (RpcClient client =
                TlsPeers.client(
                        home,
                        Identity.decode(source.key()),
                        "node3",
                        target.address(),
                        Identity.decode(target.key()).fingerprint())) {
            assertThatThrownBy(() ->
                            client.proxy(MigrationTarget.class, Duration.ofMinutes(1)).check(offer))
                    .isInstanceOf(CommandException.class)
                    .hasMessageContaining("avx512f");
        }
        assertThat(VmStore.of(cluster().home(3)).folder(vm.id())).isNull();
    }

    /**
     * The third node's daemon runs in a mount namespace, where its VMs have a small file system.
     */
    @Test
    void fullDiskAtTheTarget_isRefused() throws Exception {
        List<String> unshare = List.of("unshare", "--map-current-user", "--keep-caps", "--mount");
        Prerequisites.require(
                new ProcessBuilder(Stream.concat(unshare.stream(), Stream.of("true")).toList())
                                .start()
                                .waitFor()
                        == 0,
                "user namespaces");
        run("homeless", "192M");
        for (ProcessHandle old : cluster().processes(3, "daemon")) {
            old.destroy();
        }
        await("the daemon's exit").until(() -> cluster().processes(3, "daemon").isEmpty());
        ProcessBuilder builder = node(3).builder("daemon").redirectErrorStream(true);
        builder.redirectOutput(cluster().checkpoints().resolve("daemon.txt").toFile());
        Path vms = Files.createDirectories(DataFolder.of(cluster().home(3)).resolve("vms"));
        builder.command()
                .addAll(
                        0,
                        List.of(
                                "sh",
                                "-c",
                                "mount -t tmpfs -o size=8m none \"$0\" && exec \"$@\"",
                                vms.toString()));
        builder.command().addAll(0, unshare);
        Process daemon = builder.start();
        try {
            await("the daemon")
                    .until(() ->
                            !daemon.isAlive()
                                    || node(1).run("migrate", "--check", "homeless", "node3")
                                                    .status()
                                            != 14);
            assertRefused(4, "too little disk space in " + vms, "homeless", "node3");
        } finally {
            daemon.destroy();
            daemon.waitFor();
            node(3).done("cluster", "status");
        }
    }
}
