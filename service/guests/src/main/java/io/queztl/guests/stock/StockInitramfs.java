package io.queztl.guests.stock;

import io.queztl.base.process.ByteText;
import io.queztl.base.process.ShellText;
import io.queztl.guests.Resource;
import io.queztl.images.archive.CpioWriter;
import io.queztl.linux.Terminal;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The stock guest's root file system: busybox, Queztl's init and the settings of this run. The
 * command is passed as a file, which avoids the quoting and length limits of the kernel command
 * line.
 */
public final class StockInitramfs {
    /** The settings of a guest that receives {@link #runSettings} from its agent. */
    public static final Map<String, String> BARE = Map.of("BARE", "1");

    /** The file with the settings, also in a {@link RootInitramfs}. */
    public static final String SETTINGS = "etc/queztl/environment";

    private StockInitramfs() {}

    /**
     * Writes the archive, uncompressed: unpacking would cost the guest more than it saves.
     *
     * @param target the file to write
     * @param busybox a statically linked busybox
     * @param command run by the guest's shell instead of a greeting; null for none
     * @param modules kernel modules, in load order
     * @param settings further shell variables for init
     * @param terminal the size of the console's terminal, or null if there is none
     * @param verbose also show the kernel's last messages
     */
    public static void write(
            Path target,
            Path busybox,
            @Nullable String command,
            List<Path> modules,
            Map<String, String> settings,
            Terminal.@Nullable Size terminal,
            boolean verbose)
            throws IOException {
        try (CpioWriter cpio =
                new CpioWriter(new BufferedOutputStream(Files.newOutputStream(target), 1 << 16))) {
            for (String folder : new String[] {"dev", "proc", "sys", "bin", "run", "etc/queztl"}) {
                cpio.directory(folder, 0755);
            }
            cpio.directory("root", 0700);
            cpio.directory("tmp", 01777);
            // The kernel opens it for init, before anything is mounted.
            cpio.characterDevice("dev/console", 0600, 5, 1);
            cpio.file("init", 0755, resource("init"));
            cpio.file(SETTINGS, 0644, ByteText.bytes(environment(settings, terminal, verbose)));
            cpio.file("etc/queztl/await-devices", 0644, resource("await-devices"));
            cpio.file("etc/queztl/shares", 0644, resource("shares"));
            cpio.file("etc/queztl/udhcpc", 0755, resource("udhcpc"));
            cpio.file("etc/queztl/orders", 0644, resource("orders"));
            cpio.file("etc/queztl/linuxrc", 0755, resource("linuxrc"));
            cpio.file("etc/queztl/agent", 0755, agent());
            if (command != null) {
                String script = command + "\n";
                cpio.file("etc/queztl/command", 0644, ByteText.bytes(script));
            }
            try (InputStream in = Files.newInputStream(busybox)) {
                cpio.file("bin/busybox", 0755, in, Files.size(busybox));
            }
            cpio.symbolicLink("bin/sh", "busybox");
            if (!modules.isEmpty()) {
                cpio.directory("etc/queztl/modules", 0755);
            }
            for (int i = 0; i < modules.size(); i++) {
                String name = "etc/queztl/modules/%02d-%s";
                cpio.file(
                        name.formatted(i, modules.get(i).getFileName()),
                        0644,
                        Files.readAllBytes(modules.get(i)));
            }
        }
    }

    /** Returns what a {@link #BARE} guest lacks; the parameters are those of {@link #write}. */
    public static byte[] runSettings(
            Map<String, String> settings,
            @Nullable String command,
            Terminal.@Nullable Size terminal) {
        Map<String, String> all = new HashMap<>(settings);
        all.put("WAITS", "");
        all.put("SCRIPT", command == null ? "" : command + "\n");
        return ByteText.bytes(environment(all, terminal, false));
    }

    /** Returns the settings of a run as shell variables, one per line. */
    static String environment(
            Map<String, String> settings, Terminal.@Nullable Size terminal, boolean verbose) {
        StringBuilder text = new StringBuilder();
        text.append(
                terminal == null
                        ? "INTERACTIVE=\n"
                        : "INTERACTIVE=1 ROWS=%d COLUMNS=%d\n"
                                .formatted(terminal.rows(), terminal.columns()));
        text.append(verbose ? "VERBOSE=1\n" : "VERBOSE=\n");
        settings.forEach(
                (name, value) -> text.append("%s=%s\n".formatted(name, ShellText.quoted(value))));
        return text.toString();
    }

    /** Returns an archive that replaces the {@link #SETTINGS} of the one before it. */
    public static byte[] settingsArchive(byte[] settings) throws IOException {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        try (CpioWriter cpio = new CpioWriter(archive)) {
            cpio.file(SETTINGS, 0644, settings);
        }
        return archive.toByteArray();
    }

    /** Returns the agent's binary, which other kinds of guest use too. */
    public static byte[] agent() throws IOException {
        return resource("agent");
    }

    /** Returns the script that mounts shared folders, which other kinds of guest use too. */
    public static byte[] shares() throws IOException {
        return resource("shares");
    }

    /** Returns the shell functions by which a running guest adopts and releases devices. */
    public static String hotplug() throws IOException {
        return new String(resource("hotplug"), StandardCharsets.UTF_8);
    }

    static byte[] resource(String name) throws IOException {
        return Resource.read(StockInitramfs.class, name);
    }
}
