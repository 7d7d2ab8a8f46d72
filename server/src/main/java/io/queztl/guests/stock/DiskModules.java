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
 * The modules of a kernel that is on a disk, found by the lists that depmod(8) has made: {@code
 * modules.dep} has a line {@code PATH: PATHS} for each, with all that it needs, what is loaded last
 * first; {@code modules.builtin} names what is part of the kernel. Nothing of the disk is trusted.
 */
public final class DiskModules {
    private static final int MOST_BYTES = 32 << 20;
    private static final String SUFFIX = ".ko";

    private final DiskFiles files;
    private final String folder;
    private final Map<String, String> lines = new HashMap<>();
    private final Set<String> builtIn = new HashSet<>();

    /** How many bytes all modules may still have. */
    private int left = MOST_BYTES;

    /**
     * Reads the lists.
     *
     * @param release what {@code uname -r} says under that kernel
     * @throws DiskFormatException if they are not there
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
        byte[] content = files.read(path, MOST_BYTES);
        if (content == null) {
            throw new DiskFormatException("it has no %s", path);
        }
        return content;
    }

    /** The kernel takes a dash for an underscore. */
    private static String name(String path) {
        String file = path.substring(path.lastIndexOf('/') + 1);
        int end = file.indexOf(SUFFIX);
        return (end < 0 ? file : file.substring(0, end)).replace('-', '_');
    }

    /**
     * The modules for some drivers by name, in the order in which they are to be loaded.
     *
     * @param drivers names; what is built in needs no module
     * @throws DiskFormatException if the kernel has not got one of them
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
                        "the drivers that it boots with have more than %d bytes", MOST_BYTES);
            }
            left -= content.length;
            return content;
        }
    }
}
