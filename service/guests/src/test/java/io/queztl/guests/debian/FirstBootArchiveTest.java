package io.queztl.guests.debian;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.FirstBoot;
import io.queztl.linux.Terminal;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.cpio.CpioArchiveEntry;
import org.apache.commons.compress.archivers.cpio.CpioArchiveInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FirstBootArchiveTest {
    @TempDir private Path folder = Path.of("");

    private static Map<String, String> files(byte[] archive) throws IOException {
        Map<String, String> files = new LinkedHashMap<>();
        try (CpioArchiveInputStream in =
                new CpioArchiveInputStream(new ByteArrayInputStream(archive))) {
            CpioArchiveEntry entry;
            while ((entry = in.getNextEntry()) != null) {
                if (entry.isRegularFile()) {
                    String text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
                    files.put(entry.getName(), text);
                }
            }
        }
        return files;
    }

    @Test
    void archive_hasWhatTheRunWasTold() throws Exception {
        Path file = folder.resolve("initrd");
        FirstBoot first = new FirstBoot(List.of("ssh-ed25519 AAAA me", "ssh-rsa BBBB"), "web-1");
        FirstBootArchive.write(file, first, "", new Terminal.Size(50, 120));
        assertThat(files(Files.readAllBytes(file)))
                .containsEntry("queztl/settings", "ROWS=50 COLUMNS=120\nHOST_NAME='web-1'\n")
                .containsEntry("queztl/keys", "ssh-ed25519 AAAA me\nssh-rsa BBBB\n")
                .containsKey("queztl/setup")
                .doesNotContainKey("queztl/shares");
        FirstBootArchive.write(file, new FirstBoot(List.of(), null), "", null);
        assertThat(files(Files.readAllBytes(file)))
                .containsEntry("queztl/settings", "ROWS=\nHOST_NAME=''\n")
                .containsEntry("queztl/keys", "");
    }

    @Test
    void sharedFolders_areMountedByAServiceOfTheRun() throws Exception {
        Path file = folder.resolve("initrd");
        String mounts = "share virtiofs 'it'\\''s' ro '/mnt/it'\\''s'";
        FirstBootArchive.write(file, new FirstBoot(List.of(), null), mounts, null);
        Map<String, String> files = files(Files.readAllBytes(file));
        assertThat(files.get("queztl/shares.service")).contains("/run/queztl/shares");
        // With mkdir and mount that tell what they are called with.
        String script = "mkdir() { echo \"$2\"; }; mount() { printf '%s|' \"$@\"; echo; }\n";
        Process shell =
                new ProcessBuilder("/bin/sh", "-c", script + files.get("queztl/shares")).start();
        assertThat(new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .isEqualTo(
                        """
                        /mnt/it's
                        -t|virtiofs|it's|/mnt/it's|
                        -o|remount,bind,ro|/mnt/it's|/mnt/it's|
                        """);
        assertThat(shell.waitFor()).isZero();
    }

    /** A guest that waits has the same files in the end. */
    @Test
    void particulars_areWhatTheFirstArchiveLacks() throws Exception {
        Path file = folder.resolve("initrd");
        FirstBoot first = new FirstBoot(List.of("ssh-ed25519 AAAA it's me"), "a");
        String mounts = "share virtiofs 'it'\\''s' ro '/mnt/it'\\''s'";
        FirstBootArchive.write(file, first, mounts, null);
        Map<String, String> whole = files(Files.readAllBytes(file));
        FirstBootArchive.write(file);
        Map<String, String> waiting = files(Files.readAllBytes(file));
        assertThat(waiting).doesNotContainKeys("queztl/settings", "queztl/keys", "queztl/shares");
        waiting.putAll(files(FirstBootArchive.runSettings(first, mounts, null, true)));
        assertThat(waiting).isEqualTo(whole);
        assertThat(files(FirstBootArchive.runSettings(first, mounts, null, false)))
                .containsEntry("queztl/settings", whole.get("queztl/settings") + "NO_AGENT=1\n");
    }

    /** With the shell script that was the agent of earlier versions, and its unit. */
    @Test
    void diskOfAnEarlierVersion_getsTodaysAgent_once() throws Exception {
        Path file = folder.resolve("initrd");
        FirstBootArchive.write(file, new FirstBoot(List.of(), null), "", null);
        Map<String, String> files = files(Files.readAllBytes(file));
        Path given = Files.createDirectories(folder.resolve("queztl"));
        for (String name : List.of("settings", "keys", "agent", "agent.service")) {
            Files.writeString(given.resolve(name), files.get("queztl/" + name));
        }
        Path root = folder.resolve("root");
        Path agent = root.resolve("usr/local/lib/queztl/agent");
        Path unit = root.resolve("etc/systemd/system/queztl-agent.service");
        Files.createDirectories(agent.getParent());
        Files.createDirectories(unit.getParent());
        Files.writeString(agent, "#!/bin/sh\n");
        Files.writeString(unit, "ExecStart=/bin/sh /usr/local/lib/queztl/agent /bin/busybox\n");
        // In the initramfs the folder is at the top.
        String script =
                "mount() { echo \"$2\"; }\n"
                        + files.getOrDefault("queztl/setup", "")
                                .replaceAll("(?<![a-z])/queztl/", given + "/");
        for (String mounted : new String[] {"remount,rw\nremount,ro\n", ""}) {
            Process shell =
                    new ProcessBuilder("/bin/sh", "-c", script, "setup", root.toString())
                            .redirectErrorStream(true)
                            .start();
            assertThat(new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                    .isEqualTo(mounted);
            assertThat(shell.waitFor()).isZero();
            assertThat(agent).hasSameBinaryContentAs(given.resolve("agent")).isExecutable();
            assertThat(unit).hasSameBinaryContentAs(given.resolve("agent.service"));
        }
    }

    /** The kernel takes an archive that follows another only at a multiple of four bytes. */
    @Test
    void appendedArchive_startsWhereTheKernelLooks() throws Exception {
        for (String name : new String[] {"a", "ab", "abc", "abcd"}) {
            Path file = folder.resolve(name);
            FirstBootArchive.write(file, new FirstBoot(List.of(), name), "", null);
            long start = Files.size(file);
            assertThat(start % 4).isZero();
            byte[] rest = {0x1f, (byte) 0x8b, 8};
            FirstBootArchive.append(file, Files.write(folder.resolve("rest"), rest));
            byte[] all = Files.readAllBytes(file);
            assertThat(Arrays.copyOfRange(all, (int) start, all.length)).isEqualTo(rest);
        }
    }
}
