package io.queztl.images.disk;

import io.queztl.linux.AccessRules;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** What a confined process needs in order to open a disk again. */
public final class ImageAccess {
    private static final int QCOW2_MAGIC = 0x514649fb, MAX_NAME = 1023, MAX_CHAIN = 16;

    private ImageAccess() {}

    /** Adds the socket of an NBD server, or the configuration and the keys of Ceph. */
    public static void allowRemote(
            AccessRules rules,
            String location,
            ImageFormat format,
            Map<String, String> environment) {
        if (format == ImageFormat.RBD) {
            allowCeph(rules, RbdName.parse(location), environment);
        } else if (socket(location) instanceof Path socket) {
            rules.allow(AccessRules.CONNECT, socket);
        }
    }

    /** Returns the Unix socket in the URI of an NBD export, or null. */
    public static @Nullable Path socket(String location) {
        return URI.create(location).getQuery() instanceof String query
                        && query.startsWith("socket=")
                ? Path.of(query.substring("socket=".length()))
                : null;
    }

    private static void allowCeph(
            AccessRules rules, RbdName name, Map<String, String> environment) {
        CephSettings settings;
        try {
            settings = CephSettings.of(name, environment);
        } catch (CephException e) {
            return; // opening the disk reports it
        }
        String own = environment.getOrDefault("HOME", "") + "/.ceph";
        String usual =
                "/etc/ceph/%1$s.conf,%2$s/%1$s.conf,%1$s.conf".formatted(settings.cluster(), own);
        List<String> files = new ArrayList<>(List.of("/etc/ceph", "/etc/ssl/openssl.cnf", own));
        StringBuilder text = new StringBuilder(String.join("\n", settings.arguments()));
        for (String conf : Objects.requireNonNullElse(settings.conf(), usual).split(",", -1)) {
            files.add(conf);
            try {
                text.append('\n').append(Files.readString(Path.of(conf)));
            } catch (IOException e) {
                // Ceph tries the next one.
            }
        }
        Matcher keys =
                Pattern.compile("(?m)^\\s*(?:(?:--)?key(?:ring|file)|-[kK])[\\s=]+\"?([^\"#;\n]+)")
                        .matcher(text);
        while (keys.find()) {
            String list =
                    keys.group(1)
                            .replaceAll("\\$\\{(\\w+)}", "\\$$1")
                            .replace("$cluster", settings.cluster())
                            .replace("$name", settings.user())
                            .replace("$type", "client")
                            .replace("$id", settings.user().substring("client.".length()))
                            .replace("$home", environment.getOrDefault("HOME", ""));
            files.addAll(List.of(list.split(",", -1)));
        }
        for (String file : files) {
            rules.allowDirectly(AccessRules.READ, Path.of(file.strip()));
        }
    }

    /**
     * Returns the backing files of a qcow2 image that another process has locked, and this one has
     * not opened.
     */
    public static List<Path> backingFiles(Path image) {
        List<Path> chain = new ArrayList<>();
        for (Path file = backing(image);
                file != null && chain.size() < MAX_CHAIN;
                file = backing(file)) {
            chain.add(file);
        }
        return chain;
    }

    /** Returns a backing file, followed by its parts if it is named like a layered disk. */
    public static List<Path> withParts(Path file) {
        List<Path> all = new ArrayList<>(List.of(file));
        if (LayeredImage.isNamed(file)) {
            try {
                LayeredImage.parts(file).forEach(id -> all.add(LayeredImage.part(file, id)));
            } catch (IOException e) {
                // Opening the disk reports it.
            }
        }
        return all;
    }

    private static @Nullable Path backing(Path image) {
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "r")) {
            long magicAndVersion = file.readLong();
            long offset = file.readLong();
            int length = file.readInt();
            if (magicAndVersion >>> 32 != QCOW2_MAGIC
                    || offset <= 0
                    || length <= 0
                    || length > MAX_NAME) {
                return null;
            }
            byte[] name = new byte[length];
            file.seek(offset);
            file.readFully(name);
            return image.resolveSibling(new String(name, StandardCharsets.UTF_8));
        } catch (IOException | InvalidPathException e) {
            return null; // opening the disk reports it
        }
    }
}
