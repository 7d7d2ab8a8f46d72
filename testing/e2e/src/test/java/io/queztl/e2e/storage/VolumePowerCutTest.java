package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.LoopDisk;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** The host loses power while a guest runs that has synced its writes to a folder volume. */
class VolumePowerCutTest extends OwnFoldersFixture {
    /** The volume is in use for long enough to get leases and delegations. */
    private static final String WRITE =
            """
            set -e; cd /data
            put() { seq $1 | dd of=$2 conv=fsync$3 2>/dev/null; }
            for n in $(seq 20); do put ${n}000 file$n; cat file$n >/dev/null; done
            put 7 file1 ,notrunc; put 9 file2
            put 11 new; mv new file3; rm file4; sync .
            echo $(md5sum *)
            sleep 600
            """;

    @Test
    void syncedWrites_survive() throws Exception {
        Prerequisites.require(
                Files.isWritable(Path.of("/dev/loop-control"))
                        && Tool.run("id", "-u").equals("0\n"),
                "root and loop devices");
        String synced;
        try (LoopDisk disk = LoopDisk.create(folder.resolve("disk"), folder.resolve("live"))) {
            try {
                Tool.run(on(disk, "volume", "create", "data"));
                Process vm =
                        on(disk, "run", "-v", "data:/data", "--exec", WRITE)
                                .redirectError(folder.resolve("errors").toFile())
                                .start();
                synced = vm.inputReader().readLine();
                disk.copyTo(folder.resolve("cut"));
            } finally {
                OwnFolders.endProcesses(folder);
            }
        }
        assertThat(synced).contains("file20");

        try (LoopDisk disk = LoopDisk.open(folder.resolve("cut"), folder.resolve("after"))) {
            String read = "cd /data; echo $(md5sum *)";
            assertThat(Tool.result(on(disk, "run", "-v", "data:/data", "--exec", read)).out())
                    .isEqualTo(synced + "\n");
        }
    }

    private ProcessBuilder on(LoopDisk disk, String... arguments) {
        ProcessBuilder command = own.builder(arguments);
        command.environment().put("XDG_DATA_HOME", disk.mount().toString());
        return command;
    }
}
