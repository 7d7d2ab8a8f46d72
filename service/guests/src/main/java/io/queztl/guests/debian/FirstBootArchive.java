package io.queztl.guests.debian;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.api.spec.FirstBoot;
import io.queztl.base.process.ShellText;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.images.archive.CpioWriter;
import io.queztl.linux.Terminal;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The archive that precedes the rest of the guest's initramfs: a script that runs once the root
 * file system is mounted, and the files that it installs there. Both Debian's own initramfs
 * (initramfs-tools(7), local-bottom) and its replacement ({@link #appendInit}) call the script. The
 * kernel unpacks concatenated archives into one file system.
 */
public final class FirstBootArchive {
    private static final String HOME = "queztl/";
    private static final String CPIO_MAGIC = "070701";

    private FirstBootArchive() {}

    /**
     * Writes the archive.
     *
     * @param shares folders to mount, as calls of the function in the {@code shares} script
     * @param terminal the size of the console's terminal, or null if there is none
     */
    public static void write(
            Path target, FirstBoot first, String shares, Terminal.@Nullable Size terminal)
            throws IOException {
        try (CpioWriter cpio = writer(target, StandardOpenOption.CREATE)) {
            common(cpio);
            runSettings(cpio, first, shares, terminal, true);
        }
    }

    /**
     * Writes the archive for a pre-booted guest, which receives this run's settings from its agent:
     * see {@link #runSettings}.
     */
    public static void write(Path target) throws IOException {
        try (CpioWriter cpio = writer(target, StandardOpenOption.CREATE)) {
            common(cpio);
        }
    }

    /**
     * Returns the settings for a pre-booted guest, as an archive.
     *
     * @param agent whether the agent keeps running after it has delivered them
     */
    public static byte[] runSettings(
            FirstBoot first, String shares, Terminal.@Nullable Size terminal, boolean agent)
            throws IOException {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        try (CpioWriter cpio = new CpioWriter(archive)) {
            runSettings(cpio, first, shares, terminal, agent);
        }
        return archive.toByteArray();
    }

    private static CpioWriter writer(Path target, StandardOpenOption how) throws IOException {
        return new CpioWriter(
                new BufferedOutputStream(
                        Files.newOutputStream(target, StandardOpenOption.WRITE, how), 1 << 16));
    }

    private static void common(CpioWriter cpio) throws IOException {
        cpio.file(HOME + "setup", 0755, DebianTree.resource("setup"));
        cpio.file(HOME + "agent", 0755, StockInitramfs.agent());
        cpio.file(HOME + "agent.service", 0644, DebianTree.resource("agent.service"));
    }

    private static void runSettings(
            CpioWriter cpio,
            FirstBoot first,
            String shares,
            Terminal.@Nullable Size terminal,
            boolean agent)
            throws IOException {
        String size =
                terminal == null
                        ? "ROWS=\n"
                        : "ROWS=%d COLUMNS=%d\n".formatted(terminal.rows(), terminal.columns());
        String name = first.hostName() == null ? "" : first.hostName();
        String settings = size + "HOST_NAME=" + ShellText.quoted(name) + "\n";
        cpio.file(HOME + "settings", 0644, bytes(agent ? settings : settings + "NO_AGENT=1\n"));
        if (!shares.isEmpty()) {
            shares(cpio, shares);
        }
        StringBuilder keys = new StringBuilder();
        first.keys().forEach(key -> keys.append(key).append('\n'));
        cpio.file(HOME + "keys", 0644, bytes(keys.toString()));
    }

    private static void shares(CpioWriter cpio, String shares) throws IOException {
        String mounts = "SHARES=" + ShellText.quoted(shares) + "\n";
        String script = new String(StockInitramfs.shares(), UTF_8);
        cpio.file(HOME + "shares", 0644, bytes(mounts + script + "[ -z \"$missing\" ]\n"));
        cpio.file(HOME + "shares.service", 0644, DebianTree.resource("shares.service"));
    }

    /** Returns an archive that replaces the mounts of the one before it. */
    public static byte[] sharesArchive(String shares) throws IOException {
        return withShares(new byte[0], shares);
    }

    /** Returns an archive of {@link #runSettings} with other mounts. */
    public static byte[] withShares(byte[] settings, String shares) throws IOException {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        // Unlike the kernel, cpio stops at the first trailer.
        int trailer = new String(settings, ISO_8859_1).lastIndexOf(CPIO_MAGIC);
        archive.write(settings, 0, Math.max(0, trailer));
        try (CpioWriter cpio = new CpioWriter(archive)) {
            shares(cpio, shares);
        }
        return archive.toByteArray();
    }

    /** Appends another archive, compressed or not, to one that {@link #write} wrote. */
    public static void append(Path target, Path archive) throws IOException {
        try (OutputStream out = Files.newOutputStream(target, StandardOpenOption.APPEND)) {
            Files.copy(archive, out);
        }
    }

    /**
     * Appends a replacement for Debian's own initramfs, which boots in a fraction of the time.
     *
     * @param busybox a statically linked busybox
     * @param first modules to load before the guest receives its settings, by name, in load order
     * @param later modules to load afterwards
     */
    public static void appendInit(
            Path target, byte[] busybox, Map<String, byte[]> first, Map<String, byte[]> later)
            throws IOException {
        try (CpioWriter cpio = writer(target, StandardOpenOption.APPEND)) {
            for (String folder : new String[] {"bin", "dev", "proc", "sys", "run", "root"}) {
                cpio.directory(folder, 0755);
            }
            cpio.characterDevice("dev/console", 0600, 5, 1);
            cpio.file("init", 0755, DebianTree.resource("disk-init"));
            cpio.file("bin/busybox", 0755, busybox);
            modules(cpio, "first", first);
            modules(cpio, "later", later);
        }
    }

    private static void modules(CpioWriter cpio, String folder, Map<String, byte[]> modules)
            throws IOException {
        int number = 0;
        for (Map.Entry<String, byte[]> module : modules.entrySet()) {
            String file = "%s%s/%02d-%s.ko".formatted(HOME, folder, number++, module.getKey());
            cpio.file(file, 0644, module.getValue());
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
