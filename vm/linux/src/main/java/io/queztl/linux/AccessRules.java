package io.queztl.linux;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The files and sockets that a confined process may use ({@code docs/inside/confinement.md}). A
 * rule covers what it names and everything beneath that, whether it exists or not. {@code
 * protocol.h} has the same numbers.
 */
public final class AccessRules {
    /** Read files, list folders, and make hard links to the files. */
    public static final int READ = 1;

    /** List and sync folders. */
    public static final int LIST = 2;

    /**
     * Create files and folders, write them, and set their attributes. With a pattern, not files
     * that have several names.
     */
    public static final int WRITE = 4;

    /** Delete; with {@link #WRITE}, also rename and replace files. */
    public static final int DELETE = 8;

    /** Read, write and delete. */
    public static final int CHANGE = READ | WRITE | DELETE;

    /**
     * Take a name that is free. The process owns what it creates there, and may do anything with
     * it.
     */
    public static final int NEW = 16;

    /**
     * Rename a folder to this name if that is free, and read it afterwards. Without a pattern, only
     * once.
     */
    public static final int PUBLISH = 32;

    /** Connect to Unix sockets. */
    public static final int CONNECT = 64;

    /** With {@link #WRITE} or {@link #NEW}: create Unix sockets, and delete stale ones. */
    public static final int LISTEN = 128;

    /** With {@link #WRITE} or {@link #NEW}: create symbolic links, and delete dangling ones. */
    public static final int SYMLINK = 256;

    /** Owns what has this name now, as if it had created it. The pattern must be a plain name. */
    public static final int OWN = 512;

    /** In a grant: what the process uses of this rule stays allowed afterwards. */
    public static final int KEEP = 1024;

    /** Marks the folder in which clients leave grants. */
    public static final int GRANTS = 2048;

    /**
     * Alone in a grant, it enables the process's own rules that have it, which otherwise have no
     * effect.
     */
    public static final int ON_REQUEST = 8192;

    /** Have the helper check a VM's description, and write it. */
    public static final int DESCRIBE = 1 << 20;

    private static final int KERNEL = 4096, CONTROL = 16384, FOLLOW = 32768;

    /** In place of a path, which begins with a slash. */
    private static final String NOTE = "note";

    private final ByteArrayOutputStream encoded = new ByteArrayOutputStream(8192);
    private final Map<Path, Path> resolved = new HashMap<>();

    /** Adds a rule for the broker. Symbolic links in the path are resolved now. */
    public AccessRules allow(int rights, Path path) {
        return add(rights, bytes(real(path.toAbsolutePath())), "");
    }

    /**
     * Adds rules for the broker, for paths in a folder; {@code *} stands for any part of one name.
     */
    public AccessRules allow(int rights, Path folder, String... patterns) {
        byte[] base = bytes(real(folder.toAbsolutePath()));
        for (String pattern : patterns) {
            add(rights, base, pattern);
        }
        return this;
    }

    /** Adds a rule for a file's name, followed by a pattern. */
    public AccessRules allowName(int rights, Path file, String suffix) {
        Path absolute = file.toAbsolutePath();
        return absolute.getParent() instanceof Path folder
                ? allow(rights, folder, absolute.getFileName() + suffix)
                : this;
    }

    /**
     * Lets the process read the regular file that a name leads to when it is opened. The broker
     * resolves the name each time, but follows no symbolic link where the process may write.
     */
    public AccessRules allowReadingByName(Path file) {
        return add(FOLLOW, bytes(file.toAbsolutePath()), "");
    }

    /**
     * Adds a rule for Landlock, which costs no call of the broker and also serves native libraries.
     * It applies to the file or folder that has the name now, if there is one.
     *
     * @param rights {@link #LIST}, {@link #READ} or {@link #CHANGE}
     */
    public AccessRules allowDirectly(int rights, Path path) {
        return add(rights | KERNEL, bytes(path), "");
    }

    /**
     * Names an address, as given to {@code bind}, of the socket whose clients' requests justify
     * grants.
     */
    public AccessRules controlledAt(Path address) {
        return add(CONTROL, bytes(address), "");
    }

    /** Adds a text for the helper, which the broker ignores. */
    public AccessRules note(String text) {
        return add(0, NOTE.getBytes(StandardCharsets.US_ASCII), text);
    }

    /** Returns the {@link #note}s in encoded rules. */
    public static List<String> notes(byte[] rules) {
        String[] texts = new String(rules, StandardCharsets.UTF_8).split("\0", -1);
        List<String> notes = new ArrayList<>();
        for (int at = 0; at + 2 < texts.length; at += 3) {
            if (texts[at + 1].equals(NOTE)) {
                notes.add(texts[at + 2]);
            }
        }
        return notes;
    }

    /** Returns the rules as the broker reads them. */
    public byte[] encode() {
        return encoded.toByteArray();
    }

    private AccessRules add(int rights, byte[] base, String pattern) {
        addText(Integer.toString(rights).getBytes(StandardCharsets.US_ASCII));
        addText(base);
        addText(pattern.getBytes(StandardCharsets.UTF_8));
        return this;
    }

    private void addText(byte[] text) {
        encoded.writeBytes(text);
        encoded.write(0);
    }

    private Path real(Path path) {
        Path real = resolved.get(path);
        if (real == null) {
            try {
                real =
                        Files.exists(path) || !(path.getParent() instanceof Path parent)
                                ? path.toRealPath()
                                : real(parent).resolve(path.getFileName());
            } catch (IOException e) {
                real = path; // deleted meanwhile
            }
            resolved.put(path, real);
        }
        return real;
    }

    /** Only a URI has the bytes of a name that is not in the locale's encoding. */
    private static byte[] bytes(Path path) {
        String text = path.toString();
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        if (bytes.length == text.length()) {
            return bytes;
        }
        String escaped = path.toUri().getRawPath().replaceFirst("/$", "").replace("+", "%2B");
        return URLDecoder.decode(escaped, StandardCharsets.ISO_8859_1)
                .getBytes(StandardCharsets.ISO_8859_1);
    }
}
