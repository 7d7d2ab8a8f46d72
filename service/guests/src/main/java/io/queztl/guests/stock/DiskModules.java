package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.queztl.images.partition.DiskFiles;
import io.queztl.images.partition.DiskFormatException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The modules of a kernel on a disk, found through depmod(8)'s lists. {@code modules.dep} has a
 * line {@code PATH: PATHS} per module, with its dependencies in reverse load order; {@code
 * modules.builtin} lists the built-in drivers. The disk's contents are untrusted.
 */
public final class DiskModules {
    private static final int MAX_BYTES = 32 << 20;
    private static final String SUFFIX = ".ko";

    private final DiskFiles files;
    private final String folder;
    private final Map<String, String> lines = new HashMap<>();
    private final Set<String> builtIn = new HashSet<>();

    /** The remaining size budget for all modules, in bytes. */
    private int left = MAX_BYTES;

    /**
     * Reads the lists.
     *
     * @param release the kernel's {@code uname -r}
     * @throws DiskFormatException if they are missing
     */
    public DiskModules(DiskFiles files, String release) throws IOException {
        this.files = files;
        folder = "/lib/modules/" + release + "/";
        for (String path : list("modules.builtin")) {
            builtIn.add(name(path));
        }
        for (String line : list("modules.dep")) {
            lines.put(name(line.substring(0, line.indexOf(':') + 1)), line);
        }
    }

    private List<String> list(String name) throws IOException {
        return new String(read(folder + name), ISO_8859_1).lines().toList();
    }

    private byte[] read(String path) throws IOException {
        byte[] content = files.read(path, MAX_BYTES);
        if (content == null) {
            throw new DiskFormatException("it has no %s", path);
        }
        return content;
    }

    /** The kernel treats a dash in a module name as an underscore. */
    private static String name(String path) {
        String file = path.substring(path.lastIndexOf('/') + 1);
        int end = file.indexOf(SUFFIX);
        return (end < 0 ? file : file.substring(0, end)).replace('-', '_');
    }

    /**
     * Returns the modules for the given drivers, by name, in load order.
     *
     * @param drivers driver names; built-in drivers need no module
     * @throws DiskFormatException if the kernel lacks one of them
     */
    public Map<String, byte[]> of(Collection<String> drivers) throws IOException {
        Map<String, byte[]> modules = new LinkedHashMap<>();
        for (String driver : drivers) {
            String line = lines.get(driver);
            if (line != null) {
                for (String path : List.of(line.replace(":", "").split(" ")).reversed()) {
                    if (!modules.containsKey(name(path))) {
                        modules.put(name(path), module(folder + path));
                    }
                }
            } else if (!builtIn.contains(driver)) {
                throw new DiskFormatException("its kernel has no driver %s", driver);
            }
        }
        return modules;
    }

    private byte[] module(String path) throws IOException {
        try (InputStream in = DebArchive.uncompressed(path, new ByteArrayInputStream(read(path)))) {
            byte[] content = in.readNBytes(left + 1);
            if (content.length > left) {
                throw new DiskFormatException(
                        "its boot drivers are larger than %d bytes", MAX_BYTES);
            }
            left -= content.length;
            return content;
        }
    }
}
