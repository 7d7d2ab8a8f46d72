package io.queztl.guests.stock;

import io.queztl.base.process.ByteText;
import io.queztl.base.process.ShellText;
import io.queztl.images.archive.CpioWriter;
import io.queztl.linux.Terminal;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The initramfs that boots the stock kernel into a root file system on the first disk: busybox, the
 * device modules and two scripts. The first script mounts the disk and starts either the disk's own
 * init or the second script, which runs one command as a container would and powers off. Its tools
 * then live in {@code /dev/.queztl}, so that none of Queztl's files is written to the disk.
 */
public final class RootInitramfs {
    private static final String HOME = "etc/queztl/";

    /** The settings of a pre-booted guest, which receives its real settings later. */
    private static final String WAITS = "WAITS=1 VERBOSE= CONSOLE=ttyS0\n";

    private RootInitramfs() {}

    /**
     * What the guest runs from the disk.
     *
     * @param init the disk's own init, or empty to run {@code command}
     * @param command shell code: variables and functions for the second script
     */
    public record Start(String init, String command) {
        /** The disk's own init. */
        public static Start init(String path) {
            return new Start(path, "");
        }
    }

    /**
     * Returns the settings of this run, as shell code for the guest's scripts.
     *
     * @param settings further variables, as for {@link StockInitramfs}
     * @param terminal the size of the console's terminal, or null if there is none
     * @param verbose also show the kernel's last messages
     */
    public static byte[] runSettings(
            Map<String, String> settings,
            Start start,
            Terminal.@Nullable Size terminal,
            boolean verbose) {
        return ByteText.bytes(
                StockInitramfs.environment(settings, terminal, verbose)
                        + "INIT=%s\n".formatted(ShellText.quoted(start.init))
                        + start.command);
    }

    /**
     * Writes the archive.
     *
     * @param target the file to write
     * @param guest provides busybox and the kernel's modules
     * @param modules module names, as {@link StockModules} lists them
     * @param privileged whether the guest can load the {@link EngineModules}
     * @param runSettings null for a guest that receives its settings from the agent; the archive,
     *     and so the guest up to that point, is then identical for all runs with these modules
     */
    public static void write(
            Path target,
            StockGuest guest,
            List<List<String>> modules,
            boolean privileged,
            byte @Nullable [] runSettings)
            throws IOException {
        try (CpioWriter cpio =
                new CpioWriter(new BufferedOutputStream(Files.newOutputStream(target), 1 << 16))) {
            for (String folder : new String[] {"dev", "proc", "sys", "bin", "root", HOME + "m"}) {
                cpio.directory(folder, 0755);
            }
            cpio.characterDevice("dev/console", 0600, 5, 1);
            cpio.file("init", 0755, StockInitramfs.resource("root-init"));
            cpio.file(HOME + "start", 0755, StockInitramfs.resource("root-start"));
            cpio.file(HOME + "await-devices", 0644, StockInitramfs.resource("await-devices"));
            cpio.file(HOME + "shares", 0644, StockInitramfs.resource("shares"));
            cpio.file(HOME + "dhcp", 0755, StockInitramfs.resource("root-dhcp"));
            cpio.file(HOME + "names", 0644, StockInitramfs.resource("root-names"));
            cpio.file(HOME + "orders", 0644, StockInitramfs.resource("orders"));
            cpio.file(HOME + "agent", 0755, StockInitramfs.agent());
            cpio.file(
                    HOME + "environment",
                    0644,
                    runSettings == null ? ByteText.bytes(WAITS) : runSettings);
            try (InputStream in = Files.newInputStream(guest.busybox())) {
                cpio.file("bin/busybox", 0755, in, Files.size(guest.busybox()));
            }
            if (privileged) {
                EngineModules.write(guest.modules(), cpio, HOME + "modules");
            }
            int number = 0;
            for (Path module : StockModules.files(guest.modules(), modules)) {
                String name = "%sm/%02d-%s".formatted(HOME, number++, module.getFileName());
                cpio.file(name, 0644, Files.readAllBytes(module));
            }
        }
    }
}
