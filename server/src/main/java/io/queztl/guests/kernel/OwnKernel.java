package io.queztl.guests.kernel;

import io.queztl.base.files.FileIdentity;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * A kernel of the user's, in a folder of the {@link KernelStore}.
 *
 * @param name the folder's
 * @param release what {@code uname -r} says in the guest; empty if nobody knows
 * @param made what it was built of, empty if it was not built here
 */
public record OwnKernel(String name, Path folder, String release, String made) {
    /** What is booted: a vmlinux, or what the user has brought. */
    static final String KERNEL = "vmlinux";

    static final String CONFIG = "config";
    static final String SIZES = "sizes";

    private static final String PROPERTIES = "kernel.properties";

    /** What guests boot. */
    public Path kernel() {
        return folder.resolve(KERNEL);
    }

    /** Its configuration; only of one that was built here. */
    public Path config() {
        return folder.resolve(CONFIG);
    }

    /** What each of its options adds to it; only of one that was built here. */
    public Path sizes() {
        return folder.resolve(SIZES);
    }

    /** Whether an option is on; of a kernel that was not built here it is taken for granted. */
    public boolean has(String option) {
        try {
            return Files.readAllLines(config(), StandardCharsets.ISO_8859_1)
                    .contains(option + "=y");
        } catch (IOException e) {
            return true;
        }
    }

    /**
     * A text that differs if the kernel does, found without reading it.
     *
     * @return null if it is gone
     */
    public @Nullable String identity() {
        try {
            return name + " " + FileIdentity.of(kernel());
        } catch (IOException e) {
            return null;
        }
    }

    /** Writes what is known of it. */
    void write() throws IOException {
        Properties p = new Properties();
        p.setProperty("release", release);
        p.setProperty("made", made);
        try (OutputStream out = Files.newOutputStream(folder.resolve(PROPERTIES))) {
            p.store(out, null);
        }
    }

    /** The one in a folder, null if there is none or it is damaged. */
    static @Nullable OwnKernel read(Path folder) {
        Properties p = new Properties();
        try (InputStream in = Files.newInputStream(folder.resolve(PROPERTIES))) {
            p.load(in);
        } catch (IOException | IllegalArgumentException e) {
            return null;
        }
        if (!p.containsKey("release")
                || !Files.isRegularFile(folder.resolve(KERNEL))
                || folder.resolve(KERNEL).toFile().length() == 0) {
            return null;
        }
        return new OwnKernel(
                String.valueOf(folder.getFileName()),
                folder,
                p.getProperty("release", ""),
                p.getProperty("made", ""));
    }
}
