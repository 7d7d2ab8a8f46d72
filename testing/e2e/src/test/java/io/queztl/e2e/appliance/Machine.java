package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.KvmBed;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A UEFI machine with one network card, emulated by Queztl or QEMU. Its name is also that of its
 * remote.
 */
final class Machine {
    static final String TOKEN = "0123456789abcdef0123456789abcdef";

    final Path disk;
    final int sshPort = Ports.reserve();

    private final OwnFolders host;
    private final String name;
    private final int number;
    private final int port = Ports.reserve();
    private final Path console;
    private final Path sshKey;
    private @Nullable Process process;
    private @Nullable Process cache;
    private long started;
    private String uselessCard = "";

    /**
     * Creates a machine with an empty disk, which gets the address 10.77.0.NUMBER in the network
     * "lab".
     */
    Machine(OwnFolders host, int number) throws Exception {
        this.host = host;
        this.number = number;
        name = "m" + number;
        disk = host.folder().resolve(name + ".img");
        console = host.folder().resolve(name + ".console");
        sshKey = host.folder().resolve(name + ".key");
        Tool.run("truncate", "-s", "12G", disk.toString());
        Tool.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", sshKey.toString());
    }

    /** Writes an image to the disk. */
    Machine with(Path image) throws Exception {
        Tool.run("cp", "--sparse=always", image.toString(), disk.toString());
        Tool.run("truncate", "-s", "12G", disk.toString());
        return this;
    }

    /** Returns a seed as Notepad saves "Unicode": these lines, a name, a token and an SSH key. */
    Path seedFile(String lines) throws IOException {
        String text =
                "\ufeff%s\nname = %s\nntp = 127.0.0.1\nadmin-token = %s\nssh-key = %s"
                        .formatted(lines, name, TOKEN, Files.readString(Path.of(sshKey + ".pub")));
        return Files.writeString(
                host.folder().resolve("queztl.conf.txt"),
                text.replace("\n", "\r\n"),
                StandardCharsets.UTF_16LE);
    }

    /** Returns a FAT volume with a {@link #seedFile}. */
    Path seed(String lines) throws Exception {
        Path volume = host.folder().resolve(name + ".seed");
        Tool.run("mformat", "-C", "-f", "1440", "-v", "QUEZTL-SEED", "-i", volume.toString(), "::");
        Tool.run("mcopy", "-i", volume.toString(), seedFile(lines).toString(), "::");
        return volume;
    }

    /** Adds a network card before the one in "lab". It has a link, but leads nowhere. */
    Machine withUselessCard() {
        uselessCard = "--net switch ";
        return this;
    }

    /** Switches it on in Queztl, without SVM. It boots from the first disk. */
    void start(Path... disks) throws Exception {
        startWith(Stream.of(disks).map(each -> each + ",format=raw").toList());
    }

    /** Switches it on with a disk whose cache loses all unflushed writes at a power cut. */
    void startWithVolatileCache() throws Exception {
        Path folder = Files.createTempDirectory(host.folder(), "nbd");
        cache =
                new ProcessBuilder(
                                "nbdkit",
                                "-f",
                                "-U",
                                folder + "/socket",
                                "-P",
                                folder + "/pid",
                                "--filter=cache",
                                "file",
                                disk.toString(),
                                "cache=writeback")
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("log").toFile())
                        .start();
        Texts.await(cache, folder.resolve("pid"), "\\d+");
        startWith(List.of("nbd+unix:///?socket=" + folder + "/socket"));
    }

    private void startWith(List<String> disks) throws IOException {
        ProcessBuilder builder =
                host.builder(
                        "run --firmware ovmf --on-reboot restart -c 1 -m 3G --name %s %s--net lab,ip=10.77.0.%d,mac=06:00:5e:00:00:%<d -p %d:7440 -p %d:22"
                                .formatted(name, uselessCard, number, port, sshPort)
                                .split(" ", -1));
        disks.forEach(each -> builder.command().add("--disk=" + each));
        launch(builder);
    }

    /** Switches it on in QEMU, with SVM, an NVMe disk and Intel's network card. */
    void startInQemu() throws Exception {
        launch(
                new ProcessBuilder(
                        """
                        qemu-system-x86_64 -accel tcg -cpu %s -M q35 -m 3G -display none -monitor none -serial stdio
                        -drive if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd
                        -drive if=pflash,format=raw,snapshot=on,file=/usr/share/OVMF/OVMF_VARS_4M.fd
                        -drive if=none,id=disk,format=raw,file=%s -device nvme,drive=disk,serial=1
                        -nic user,model=e1000e,restrict=on,hostfwd=tcp:127.0.0.1:%d-:7440,hostfwd=tcp:127.0.0.1:%d-:22
                        """
                                .formatted(KvmBed.QEMU_WITHOUT_XSAVE, disk, port, sshPort)
                                .strip()
                                .split("\\s", -1)));
    }

    private void launch(ProcessBuilder builder) throws IOException {
        started = System.nanoTime();
        process = builder.redirectErrorStream(true).redirectOutput(console.toFile()).start();
    }

    private Process process() {
        return Objects.requireNonNull(process);
    }

    /** Waits for text on the serial console. */
    String await(String pattern) throws Exception {
        return Texts.await(process(), console, pattern);
    }

    /** Returns how often the serial console has shown the state. */
    int screens() throws IOException {
        return Texts.read(console).split("State:", -1).length - 1;
    }

    void type(String line) throws IOException {
        process().getOutputStream().write((line + "\r").getBytes(StandardCharsets.UTF_8));
        process().getOutputStream().flush();
    }

    /** Returns the time since power-on. */
    Duration awaitReady() throws Exception {
        await("State: +ready");
        Duration time = Duration.ofNanos(System.nanoTime() - started);
        System.out.printf("%s is ready %d s after power-on%n", name, time.toSeconds());
        return time;
    }

    String fingerprint() throws Exception {
        return await("Fingerprint: +([0-9a-f]{64})");
    }

    String address() {
        return "127.0.0.1:" + port;
    }

    void addRemote(String token) throws Exception {
        host.done(
                "remote", "add", name, address(), "--fingerprint", fingerprint(), "--token", token);
    }

    /** Returns the arguments of a command for this remote. */
    String[] remote(String... arguments) {
        return Stream.concat(Stream.of("--remote", name), Stream.of(arguments))
                .toArray(String[]::new);
    }

    String done(String... arguments) throws Exception {
        return host.done(remote(arguments));
    }

    String ssh(String command) throws Exception {
        return Tool.run(sshWith(List.of(), command));
    }

    /** Makes ports of this host's loopback appear on the machine's, until it is switched off. */
    void forward(List<String> ports) throws Exception {
        Path said = host.folder().resolve(name + ".forward");
        Process tunnel =
                sshWith(
                                ports.stream().map("-R%s:127.0.0.1:%<s"::formatted).toList(),
                                "echo open; sleep 3600")
                        .redirectErrorStream(true)
                        .redirectOutput(said.toFile())
                        .start();
        Texts.await(tunnel, said, "open");
    }

    private ProcessBuilder sshWith(List<String> options, String command) {
        ProcessBuilder builder =
                new ProcessBuilder(
                        "timeout",
                        "1800",
                        "ssh",
                        "-q",
                        "-F/dev/null",
                        "-i" + sshKey,
                        "-oIdentityAgent=none",
                        "-oBatchMode=yes",
                        "-oStrictHostKeyChecking=accept-new",
                        "-oUserKnownHostsFile=" + sshKey + ".hosts",
                        "-p" + sshPort);
        builder.command().addAll(options);
        builder.command().addAll(List.of("root@127.0.0.1", command));
        return builder;
    }

    /**
     * Returns the ext4 features of the data partition; "needs_recovery" stays until it is
     * unmounted.
     */
    String dataFeatures() throws Exception {
        return Tool.run(
                "sh",
                "-c",
                "dumpe2fs -h \"$0?offset=$(($(partx -gro START -n 4 \"$0\") * 512))\" | grep 'Filesystem features'",
                disk.toString());
    }

    void pressPowerButton() throws Exception {
        host.done("stop", "-t", "600", name);
        awaitOff();
    }

    void awaitOff() throws Exception {
        await("Power down");
        assertThat(process().waitFor(Texts.PATIENCE)).isTrue();
    }

    void cutPower() throws InterruptedException {
        for (Process each : Stream.of(process, cache).filter(Objects::nonNull).toList()) {
            assertThat(each.destroyForcibly().waitFor(Texts.PATIENCE)).isTrue();
        }
    }
}
