package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Queztl;
import io.queztl.guests.stock.StockGuest;
import io.queztl.testkit.LongTest;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** kdump with Debian's kernel and kexec-tools. */
@Timeout(900)
class CrashDumpTest {
    /** Loads a crash kernel with the options of Debian's kdump-tools, and panics. */
    private static final String CRASH =
            """
            tar xf /dev/vda -C / && cat /dev/vdb >/tmp/kernel && cd / && rm init || exit
            cat >init <<'END'
            #!/bin/sh
            mount -t proc proc /proc; mount -t devtmpfs dev /dev
            for module in /etc/queztl/modules/*.ko; do insmod $module; done
            dd if=/proc/vmcore of=/dev/vdc bs=1M conv=fsync && echo dump complete
            stty onlcr; poweroff -f
            END
            chmod +x init
            { find init bin etc; ls -d proc dev dev/console; } | cpio -o -H newc >/tmp/initrd
            /sbin/kexec -p /tmp/kernel --initrd=/tmp/initrd \\
                --append='console=ttyS0 panic=-1 quiet reset_devices nr_cpus=1 irqpoll nousb' || exit
            taskset 2 sh -c 'echo c >/proc/sysrq-trigger'
            """;

    @TempDir Path folder = Path.of("");

    @Test
    @LongTest
    @Tag("kernel")
    void panic_startsTheCrashKernel_whichWritesADump() throws Exception {
        Path tools = GuestProgram.installed("/sbin/kexec", folder);
        byte[] image =
                Files.readAllBytes(
                        StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {})
                                .kernel());
        Path kernel =
                Files.write(
                        folder.resolve("kernel"),
                        Arrays.copyOf(image, Math.ceilDiv(image.length, 512) * 512));
        Path dump = folder.resolve("vmcore");
        try (RandomAccessFile file = new RandomAccessFile(dump.toFile(), "rw")) {
            file.setLength(512 << 20);
            Queztl.Result result =
                    Queztl.run(
                            "run",
                            "--cpus=2",
                            "--memory=512M",
                            "--append=crashkernel=384M-:128M",
                            "--disk=" + tools + ",format=raw",
                            "--disk=" + kernel + ",format=raw",
                            "--disk=" + dump + ",format=raw",
                            "--exec",
                            CRASH);
            assertThat(result.out() + result.err()).contains("dump complete");
            byte[] header = new byte[16 << 10];
            file.readFully(header);
            assertThat(new String(header, StandardCharsets.ISO_8859_1))
                    .startsWith("\177ELF")
                    .contains("VMCOREINFO", "CRASHTIME=");
        }
    }
}
