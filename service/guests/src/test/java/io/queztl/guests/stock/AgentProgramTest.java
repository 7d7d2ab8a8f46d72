package io.queztl.guests.stock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.TarAttributes;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The program that runs in guests, here on the host: what it says of programs that do not run. */
class AgentProgramTest {
    private static final Path AGENT = Path.of("src/main/c");
    private static final Path CLIENT = Path.of("../../frontends/cli/src/main/client");

    @TempDir Path folder = Path.of("");

    /** If this fails: scripts/agent.sh. */
    @Test
    void programs_areMadeOfTheirSources() throws Exception {
        byte[] client = Files.readAllBytes(CLIENT.resolve("client"));
        assertThat(new String(client, StandardCharsets.ISO_8859_1)).contains(source(CLIENT));
        String agent = new String(StockInitramfs.agent(), StandardCharsets.ISO_8859_1);
        assertThat(agent).contains(source(AGENT));
        String driver =
                new String(StockInitramfs.resource("opencl.so"), StandardCharsets.ISO_8859_1);
        assertThat(driver).contains(source(Path.of("src/main/opencl")));
    }

    @Test
    void attributesOfAVolumesSource_areCopied() throws Exception {
        Path from = folder.resolve("from");
        Path to = folder.resolve("to");
        for (Path top : List.of(from, to)) {
            Files.createFile(Files.createDirectories(top.resolve("a/b")).resolve("file"));
        }
        List<String> paths = List.of("", "a", "a/b/file");
        for (String path : paths) {
            Files.setAttribute(from.resolve(path), "user:label", new byte[] {7});
        }
        for (String option : List.of("--attributes-below", "--attributes")) {
            String[] line = {program().toString(), option, from.toString(), to.toString()};
            assertThat(new ProcessBuilder(line).start().waitFor()).isZero();
        }
        for (String path : paths) {
            assertThat(Files.getAttribute(to.resolve(path), "user:label"))
                    .isEqualTo(new byte[] {7});
        }
    }

    private static String source(Path folder) throws Exception {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        try (var files = Files.list(folder)) {
            for (Path file : files.sorted().toList()) {
                if (file.toString().matches(".*[.][ch]")) {
                    digest.update(Files.readAllBytes(file));
                }
            }
        }
        return "source " + HexFormat.of().formatHex(digest.digest());
    }

    private Path program() throws IOException {
        assumeThat(System.getProperty("os.name") + System.getProperty("os.arch"))
                .as("the program is one of Linux on x86-64")
                .isEqualTo("Linuxamd64");
        Path program = folder.resolve("agent");
        return Files.exists(program) ? program : file("agent", StockInitramfs.agent());
    }

    private String run(String... words) throws Exception {
        List<String> line = new ArrayList<>(List.of(program().toString(), "-t"));
        line.addAll(List.of(words));
        Process process = new ProcessBuilder(line).redirectErrorStream(true).start();
        String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return text + process.waitFor();
    }

    private Path file(String name, byte[] content) throws IOException {
        Path file = Files.write(folder.resolve(name), content);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private String reason(String content) throws Exception {
        Path file = file("p" + content.hashCode(), content.getBytes(StandardCharsets.ISO_8859_1));
        String said = run(file.toString());
        return said.replace("queztl: '" + file + "' cannot be run: ", "");
    }

    @Test
    void attributesOfAnArchive_areSet() throws Exception {
        Path unpacked = Files.createDirectory(folder.resolve("unpacked"));
        Path last = Files.createFile(unpacked.resolve("n".repeat(120)));
        Files.createFile(unpacked.resolve("plain"));
        assumeThat(Files.getFileStore(last).supportsFileAttributeView("user"))
                .as("files here have attributes")
                .isTrue();
        byte[] value = {1, 0, (byte) 0x80, '\n'};
        Path archive = folder.resolve("archive");
        try (OutputStream out = Files.newOutputStream(archive)) {
            out.write(new byte[1 << 16]); // another one
            try (TarArchiveOutputStream tar = DiskFolder.archive(out)) {
                for (Path file : List.of(unpacked.resolve("plain"), last, folder.resolve("none"))) {
                    TarArchiveEntry entry = new TarArchiveEntry(file.getFileName().toString());
                    entry.setSize(700);
                    if (!file.endsWith("plain")) {
                        TarAttributes.write(Map.of("user.a", value, "user.b", new byte[0]), tar);
                    }
                    tar.putArchiveEntry(entry);
                    tar.write(new byte[700]);
                    tar.closeArchiveEntry();
                }
            }
        }
        Process process =
                new ProcessBuilder(program().toString(), "-a", unpacked.toString(), "1")
                        .redirectInput(archive.toFile())
                        .start();
        assertThat(process.waitFor()).isZero();
        assertThat(Files.getAttribute(last, "user:a")).isEqualTo(value);
        UserDefinedFileAttributeView view =
                Files.getFileAttributeView(last, UserDefinedFileAttributeView.class);
        assertThat(view.list()).containsExactlyInAnyOrder("a", "b");
        assertThat(
                        Files.getFileAttributeView(
                                        unpacked.resolve("plain"),
                                        UserDefinedFileAttributeView.class)
                                .list())
                .isEmpty();
    }

    @Test
    void programs_run() throws Exception {
        assertThat(run("sh", "-c", "echo $0; exit 3", "a b")).isEqualTo("a b\n3");
        // As shells do it with a script that does not name its interpreter.
        assertThat(reason("echo $#")).isEqualTo("0\n0");
    }

    @Test
    void whatCannotRun_isExplained() throws Exception {
        assertThat(reason("#!/none/sh -e\n"))
                .isEqualTo("its interpreter '/none/sh' is missing.\n126");
        assertThat(reason("#!/bin/sh\r\n")).contains("line ends of Windows").endsWith("126");
        String arm = "\177ELF\2\1\1" + "\0".repeat(9) + "\2\0\267\0" + "\0".repeat(44);
        assertThat(reason(arm)).isEqualTo("it is a program for another CPU, 64-bit Arm.\n126");
        assertThat(reason("")).isEqualTo("the file is empty.\n126");
        assertThat(run(folder.toString())).endsWith("it is a folder.\n126");
        assertThat(run("/etc/passwd")).contains("its permissions").endsWith("126");
        assertThat(run("none")).isEqualTo("queztl: there is no program 'none' in the guest.\n127");
        assertThat(run("/none"))
                .isEqualTo("queztl: there is no program '/none' in the guest.\n127");
    }
}
