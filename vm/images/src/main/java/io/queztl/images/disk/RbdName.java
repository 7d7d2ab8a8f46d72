package io.queztl.images.disk;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Names a pool of Ceph, an image in it, or a snapshot of that: {@code
 * rbd:POOL[/NAMESPACE]/IMAGE[@SNAPSHOT][:id=USER][:conf=FILE]}. A name never holds a key, because
 * it is stored and shown.
 *
 * @param namespace empty for the default one
 * @param image empty if only the pool is named
 * @param id the Cephx user without {@code client.}; null for the one that the environment names
 * @param conf the absolute path of a {@code ceph.conf}; null for the usual one
 */
public record RbdName(
        String pool,
        String namespace,
        String image,
        @Nullable String snapshot,
        @Nullable String id,
        @Nullable String conf) {
    private static final String PREFIX = "rbd:";
    private static final String PART = "[^/@:\\p{Cntrl}]{1,200}";
    private static final Pattern IMAGE =
            Pattern.compile("(%1$s)(?:/(%1$s))?/(%1$s)(?:@(%1$s))?".formatted(PART));
    private static final Pattern POOL = Pattern.compile("(%1$s)(?:/(%1$s))?".formatted(PART));

    /** Checks the parts; throws {@link IllegalArgumentException}. */
    public RbdName {
        check(pool);
        check(namespace.isEmpty() ? null : namespace);
        check(image.isEmpty() ? null : image);
        check(snapshot);
        check(id);
        if (conf != null && !conf.matches("/[^:\\p{Cntrl}]+")) {
            throw new IllegalArgumentException(
                    "conf= needs an absolute path, not '%s'".formatted(conf));
        }
    }

    /** Whether a name can have this pool, image or snapshot. */
    public static boolean isValid(String part) {
        return part.matches(PART);
    }

    private static void check(@Nullable String part) {
        if (part != null && !isValid(part)) {
            throw new IllegalArgumentException(
                    "invalid name '%s' for Ceph; expected 1 to 200 characters without '/', '@' and ':'"
                            .formatted(part));
        }
    }

    /** Reads the name of an image or snapshot; throws {@link IllegalArgumentException}. */
    public static RbdName parse(String location) {
        return parse(location, IMAGE, "POOL[/NAMESPACE]/IMAGE[@SNAPSHOT]");
    }

    /** Reads the name of a pool, {@code rbd:POOL[/NAMESPACE]} with the same options. */
    public static RbdName parsePool(String location) {
        return parse(location, POOL, "POOL[/NAMESPACE]");
    }

    private static RbdName parse(String location, Pattern pattern, String syntax) {
        String[] parts = location.split(":", -1);
        Matcher path = pattern.matcher(location.startsWith(PREFIX) ? parts[1] : "");
        if (!path.matches()) {
            throw new IllegalArgumentException(
                    "invalid RBD name '%s'; expected rbd:%s[:id=USER][:conf=FILE]"
                            .formatted(
                                    parts.length > 2 ? parts[0] + ":" + parts[1] : location,
                                    syntax));
        }
        String id = null;
        String conf = null;
        for (int i = 2; i < parts.length; i++) {
            if (parts[i].startsWith("id=") && id == null) {
                id = parts[i].substring("id=".length());
            } else if (parts[i].startsWith("conf=") && conf == null) {
                conf = parts[i].substring("conf=".length());
            } else {
                // Not its value, which may be a key.
                throw new IllegalArgumentException(
                        ("unknown or repeated option '%s' of rbd:%s; expected id= or conf=, and"
                                        + " everything else in ceph.conf or a keyring")
                                .formatted(parts[i].split("=", 2)[0], parts[1]));
            }
        }
        boolean image = pattern == IMAGE;
        return new RbdName(
                path.group(1),
                path.group(2) == null ? "" : path.group(2),
                image ? path.group(3) : "",
                image ? path.group(4) : null,
                id,
                conf);
    }

    /** Returns the name of an image in the same pool. */
    public RbdName withImage(String name) {
        check(name);
        return new RbdName(pool, namespace, name, null, id, conf);
    }

    /** Returns the name of a snapshot of this image; for null, of the image itself. */
    public RbdName withSnapshot(@Nullable String name) {
        return new RbdName(pool, namespace, image, name, id, conf);
    }

    /** Returns the name as Ceph's tools write it, such as {@code POOL/IMAGE@SNAPSHOT}. */
    public String path() {
        return pool
                + (namespace.isEmpty() ? "" : "/" + namespace)
                + (image.isEmpty() ? "" : "/" + image)
                + (snapshot == null ? "" : "@" + snapshot);
    }

    /** Returns the location of a disk, which {@link #parse} reads. */
    @Override
    public String toString() {
        return PREFIX
                + path()
                + (id == null ? "" : ":id=" + id)
                + (conf == null ? "" : ":conf=" + conf);
    }
}
