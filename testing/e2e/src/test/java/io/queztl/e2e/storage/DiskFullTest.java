package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.images.disk.Images;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A guest that writes more than the host has room for, which is a small tmpfs. */
@Timeout(600)
class DiskFullTest {
    private static final String WRITE =
            "dd if=/dev/urandom of=/dev/vda bs=1M count=16 conv=fsync 2>/dev/null && echo written";

    @TempDir Path folder = Path.of("");
    private boolean mounted;

    /** What is said on standard error; makes room once it is asked for. */
    private final class Errors extends ByteArrayOutputStream {
        private boolean done;

        @Override
        public synchronized void write(byte[] bytes, int start, int length) {
            super.write(bytes, start, length);
            if (!done && text().contains("free some space in " + folder)) {
                done = true;
                assertThat(mount("-o", "remount,size=64M")).isTrue();
            }
        }

        String text() {
            return toString(StandardCharsets.UTF_8);
        }
    }

    private boolean mount(String... options) {
        try {
            String[] command = new String[options.length + 5];
            command[0] = "mount";
            System.arraycopy(options, 0, command, 1, options.length);
            command[options.length + 1] = "-t";
            command[options.length + 2] = "tmpfs";
            command[options.length + 3] = "tmpfs";
            command[options.length + 4] = folder.toString();
            return Tool.result(new ProcessBuilder(command)).status() == 0;
        } catch (Exception e) {
            return false;
        }
    }

    @BeforeEach
    void mount() {
        mounted = mount("-o", "size=8M");
        assumeTrue(mounted, "a tmpfs can be mounted by root only");
    }

    @AfterEach
    void unmount() throws Exception {
        if (mounted) {
            Tool.run("umount", folder.toString());
        }
    }

    private int run(ByteArrayOutputStream out, ByteArrayOutputStream err, String... more) {
        String[] line = new String[more.length + 5];
        line[0] = "run";
        line[1] = "--disk";
        line[2] = folder.resolve("disk.qcow2").toString();
        line[3] = "--exec";
        line[4] = WRITE;
        System.arraycopy(more, 0, line, 5, more.length);
        return Queztl.run(InputStream.nullInputStream(), out, err, line);
    }

    @Test
    void guest_goesOnWhenThereIsRoom() throws Exception {
        Images.createQcow2(folder.resolve("disk.qcow2"), 32 << 20, 65536, 3);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Errors err = new Errors();
        assertThat(run(out, err)).as(err::text).isZero();
        assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("written\n");
        assertThat(err.text())
                .contains("the VM is paused", "there is room again")
                .doesNotContain("it is stopped after");
        assertThat(Files.size(folder.resolve("disk.qcow2"))).isGreaterThan(16 << 20);
    }

    @Test
    void patienceThatIsOver_isAStatusAndASentence() throws Exception {
        Images.createQcow2(folder.resolve("disk.qcow2"), 32 << 20, 65536, 3);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        assertThat(run(out, err, "--disk-full", "1")).isEqualTo(4);
        assertThat(out.toString(StandardCharsets.UTF_8)).isEmpty();
        assertThat(err.toString(StandardCharsets.UTF_8).lines().toList().getLast())
                .startsWith("queztl: the VM has ended because the host has no space left")
                .contains("disk.qcow2");
    }
}
