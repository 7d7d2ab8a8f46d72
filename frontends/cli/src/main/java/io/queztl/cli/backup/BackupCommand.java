package io.queztl.cli.backup;

import io.queztl.api.backup.BackupService;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** A command that calls the node's {@link BackupService}. */
abstract class BackupCommand implements Callable<Integer> {
    static final String PLACE = "a folder, or restic:REPOSITORY";

    final Home home;
    final HostIo io;

    BackupCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    final BackupService backups() {
        return Nodes.of(home).backups();
    }

    final void printJson(List<? extends Record> records) {
        RecordJson json = RpcJson.of(home);
        io.lines().println(Json.write(records.stream().map(json::write).toList()));
    }

    static @Nullable Instant inSeconds(@Nullable Instant time) {
        return time == null ? null : time.truncatedTo(ChronoUnit.SECONDS);
    }
}
