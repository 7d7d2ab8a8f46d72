package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.devices.DriversTest;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A kernel by {@code queztl kernel build}: all of Debian's source, compiled once, which takes up to
 * an hour. It stays in {@code target}, so that later runs of this test find it up to date.
 */
@Timeout(4 * 3600)
@LongTest
class OwnKernelTest {
    private static final Path KEPT = Path.of("target/own-kernel").toAbsolutePath();
    private static final Pattern EXECUTED = Pattern.compile("\"executed\":(\\d+)");

    /** A first process that switches the VM off: reboot(2) with RB_POWER_OFF. */
    private static final String INIT =
            """
            .globl _start
            _start: mov $169, %eax
                mov $0xfee1dead, %edi
                mov $672274793, %esi
                mov $0x4321fedc, %edx
                syscall
            """;

    @TempDir private Path folder = Path.of("");

    @BeforeAll
    static void build() throws Exception {
        Queztl.Result result = run("kernel", "build");
        assertThat(result.status()).as(result.err()).isZero();
        assertThat(result.out()).startsWith("guests boot ");
    }

    private static Queztl.Result run(String... arguments) throws Exception {
        return new OwnFolders(Files.createDirectories(KEPT)).run(arguments);
    }

    @Test
    void everyDevice_hasItsDriver_sharesToo() throws Exception {
        Files.writeString(folder.resolve("text"), "shared");
        String script =
                """
                uname -r | grep -o queztl
                %scat /mnt/here/text
                dmesg | grep -E 'BUG|WARNING|Call Trace'
                true
                """
                        .formatted(DriversTest.LOOK);
        List<String> line = DriversTest.arguments(folder, script);
        line.addAll(List.of("--share", folder + ":here"));
        assertThat(run(line.toArray(String[]::new)))
                .isEqualTo(new Queztl.Result(0, "queztl\n" + DriversTest.ALL_THERE + "shared", ""));
    }

    /** Instructions, which no other program on the host slows down. */
    @Test
    void entryToInit_takesAQuarterOfTheStockKernels() throws Exception {
        Path source = Files.writeString(folder.resolve("init.s"), INIT);
        Path initrd = folder.resolve("initrd");
        Tool.run(
                "sh",
                "-c",
                "cd %s && gcc -nostdlib -static -o init %s && echo init | cpio -o -H newc >%s"
                        .formatted(folder, source, initrd));
        long own = instructions(initrd);
        long stock = instructions(initrd, "--kernel", "stock");
        assertThat(own).isLessThan(80_000_000).isLessThan(stock / 4);
    }

    private static long instructions(Path initrd, String... options) throws Exception {
        List<String> line = new ArrayList<>(List.of("run", "--initrd", initrd.toString()));
        line.add("--stats=json");
        line.addAll(List.of(options));
        Queztl.Result result = run(line.toArray(String[]::new));
        Matcher executed = EXECUTED.matcher(result.err());
        assertThat(executed.find()).as(result.toString()).isTrue();
        return Long.parseLong(executed.group(1));
    }

    @Test
    void warmStart_isThatOfTheKernelThatIsAskedFor() throws Exception {
        for (int i = 0; i < 2; i++) {
            assertThat(run("run", "--exec", "uname -r").out()).endsWith("-queztl\n");
            assertThat(run("run", "--kernel", "stock", "--exec", "uname -r").out())
                    .endsWith("-amd64\n");
        }
    }
}
