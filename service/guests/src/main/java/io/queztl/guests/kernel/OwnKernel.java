package io.queztl.guests.kernel;

import io.queztl.base.files.FileIdentity;
import io.queztl.base.json.FormatVersion;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * A kernel in the {@link KernelStore}.
 *
 * @param name the folder's name
 * @param release the guest's {@code uname -r}; empty if unknown
 * @param made a hash of its source and options; empty if it was imported
 */
public record OwnKernel(String name, Path folder, String release, String made) {
    /** The file that is booted: a vmlinux, or the imported file. */
    static final String KERNEL = "vmlinux";

    static final String CONFIG = "config";
    static final String SIZES = "sizes";

    private static final String PROPERTIES = "kernel.properties";

    /** Returns the file that guests boot. */
    public Path kernel() {
        return folder.resolve(KERNEL);
    }

    /** Returns its configuration file; imported kernels have none. */
    public Path config() {
        return folder.resolve(CONFIG);
    }

    /** Returns its table of option sizes; imported kernels have none. */
    public Path sizes() {
        return folder.resolve(SIZES);
    }

    /** Whether an option is enabled; assumed true for an imported kernel. */
    public boolean has(String option) {
        try {
            return Files.readAllLines(config(), StandardCharsets.ISO_8859_1)
                    .contains(option + "=y");
        } catch (IOException e) {
            return true;
        }
    }

    /**
     * Returns a fingerprint of the kernel, without reading it.
     *
     * @return null if it no longer exists
     */
    public @Nullable String identity() {
        try {
            return name + " " + FileIdentity.of(kernel());
        } catch (IOException e) {
            return null;
        }
    }

    /** Writes its metadata. */
    void write() throws IOException {
        Properties p = new Properties();
        p.setProperty(FormatVersion.MEMBER, Integer.toString(FormatVersion.FIRST));
        p.setProperty("release", release);
        p.setProperty("made", made);
        try (OutputStream out = Files.newOutputStream(folder.resolve(PROPERTIES))) {
            p.store(out, null);
        }
    }

    /** Reads the metadata in a folder; it is empty if it is missing or damaged. */
    static Properties metadata(Path folder) {
        Properties p = new Properties();
        try (InputStream in = Files.newInputStream(folder.resolve(PROPERTIES))) {
            p.load(in);
        } catch (IOException | IllegalArgumentException e) {
            p.clear();
        }
        return p;
    }

    /**
     * Reads the kernel in a folder; returns null if it is missing, damaged or of a newer version.
     */
    static @Nullable OwnKernel read(Path folder) {
        Properties p = metadata(folder);
        if (!p.containsKey("release")
                || FormatVersion.refusal(p) != null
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
