package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationTicket;
import io.queztl.api.migration.ListenRange;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/** The steps that a cluster takes to migrate a running VM between two hosts. */
public final class ManualMigration {
    final String id = UUID.randomUUID().toString();
    final String vm;
    private final MigrationHost source;
    private final MigrationHost target;
    private final MigrationOptions options;
    private final RunnerDescription description;
    private final MigrationTicket ticket;

    /** Creates the arriving folder. */
    ManualMigration(
            String name, MigrationHost source, MigrationHost target, MigrationOptions options)
            throws Exception {
        this.source = source;
        this.target = target;
        this.options = options;
        StoredVm stored = source.node.store().get(name);
        vm = stored.id();
        description = source.endpoint.describe(vm);
        target.endpoint.check(description, options);
        ticket = MigrationTicket.issue(stored.place().epoch() + 1);
        VmStore store = target.node.store();
        StoredVm copy =
                store.create(
                        vm,
                        stored.metadata(),
                        "",
                        arriving -> {
                            copy(stored.folder(), arriving.folder());
                            arriving.place(new Place(ticket.epoch(), Place.State.ARRIVING, id));
                        });
        store.adopt(copy, name);
    }

    private void copy(Path from, Path to) throws IOException {
        try (Stream<Path> all = Files.walk(from)) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                String relative = from.relativize(file).toString();
                if (MigrationEndpoint.isCopied(description, relative)) {
                    Path copy = to.resolve(relative);
                    Files.createDirectories(copy.getParent());
                    Files.deleteIfExists(copy);
                    // Files that do not change may be large.
                    Files.createLink(copy, file);
                }
            }
        }
    }

    RunnerDescription description() {
        return description;
    }

    /** Starts the target's runner, and returns its port. */
    int receive(Map<String, String> paths) throws Exception {
        return target.endpoint.receive(
                vm, new ReceiveRequest(id, ticket, ListenRange.LOOPBACK, paths, List.of()));
    }

    void send(int port) {
        ListenRange loopback = ListenRange.LOOPBACK;
        source.endpoint.send(
                vm,
                new SendRequest(
                        id,
                        description.revision(),
                        ticket,
                        loopback.host(),
                        port,
                        loopback,
                        options,
                        List.of()));
    }

    public ManualMigration start() throws Exception {
        send(receive(Map.of()));
        return this;
    }

    /** Waits until the runners make no more progress by themselves. */
    MigrationStatus await() throws Exception {
        Awaitility.await("the migration's end")
                .until(() -> !source.endpoint.status(vm, id).phase().active());
        return source.endpoint.status(vm, id);
    }

    /** Settles the migration, deletes the losing folder, and returns the VM's host. */
    MigrationHost conclude() throws Exception {
        boolean ran = target.endpoint.settle(vm, id);
        source.endpoint.finish(vm, id, ran);
        VmStore loser = (ran ? source : target).node.store();
        loser.discard(Objects.requireNonNull(loser.folder(vm)));
        return ran ? target : source;
    }

    /** Waits for a migration that must succeed. */
    public void complete() throws Exception {
        MigrationStatus status = await();
        assertThat(status.phase()).as(status.toString()).isEqualTo(MigrationStatus.Phase.COMPLETED);
        assertThat(conclude()).isSameAs(target);
    }
}
