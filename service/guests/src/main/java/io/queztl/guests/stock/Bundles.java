package io.queztl.guests.stock;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.net.URI;
import java.net.URL;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Read-only folders that {@code queztl offline export} has written, whose parts are used in place
 * of downloads: the one that the user names, the one in a package, and the one in the artifact
 * {@code queztl-stock}. A part has the name and layout of its folder in the cache.
 */
public final class Bundles {
    /** The environment variable that names one. */
    public static final String VARIABLE = "QUEZTL_STOCK_DIR";

    private static final String IN_ARTIFACT = "queztl-stock/";

    private Bundles() {}

    /** Returns the first part of that name that is complete, or null. */
    public static @Nullable Path find(Home home, String part, Predicate<Path> complete) {
        List<Path> bundles = new ArrayList<>();
        if (named(home).startsWith("/")) {
            bundles.add(Path.of(named(home)));
        }
        if (ofPackage() instanceof Path folder) {
            bundles.add(folder);
        }
        for (Path bundle : bundles) {
            if (complete.test(bundle.resolve(part))) {
                return bundle.resolve(part);
            }
        }
        return null;
    }

    /** Returns the remedy for a download that has failed, as a clause. */
    public static String advice(Home home, String exported) {
        String folder = "a folder from 'queztl offline export FOLDER %s'".formatted(exported);
        if (exported.equals(StockGuest.Flavour.CLOUD.exported())) {
            folder += " or to the folder 'stock' of a Queztl package";
        }
        String advice = "set %s to %s".formatted(VARIABLE, folder);
        if (named(home).isEmpty()) {
            return advice;
        }
        if (!named(home).startsWith("/")) {
            return advice + " (it must be an absolute path)";
        }
        return exported.contains("kernel") && AptSources.of(home).file() != null
                ? "unset %s, which excludes the kernels in %s"
                        .formatted(AptSources.VARIABLE, VARIABLE)
                : advice + " (%s lacks it)".formatted(named(home));
    }

    private static String named(Home home) {
        return home.environment().getOrDefault(VARIABLE, "");
    }

    /** Returns the bundle of a package, {@code stock} beside its jars' {@code dist}; or null. */
    public static @Nullable Path ofPackage() {
        CodeSource code = Bundles.class.getProtectionDomain().getCodeSource();
        URL jar = code == null ? null : code.getLocation();
        if (jar == null || !jar.toString().matches("file:/.*/dist/[^/]+\\.jar")) {
            return null;
        }
        return Path.of(URI.create(jar.toString()).resolve("../stock"));
    }

    /** Returns where the class path has a file of the artifact's bundle, or null. */
    public static @Nullable URL inArtifact(String file) {
        return Bundles.class.getClassLoader().getResource(IN_ARTIFACT + file);
    }

    /** Copies the folder that holds a file of {@link #inArtifact}. */
    public static void unpack(URL file, Path target) throws IOException {
        String url = file.toString();
        String folder = url.substring(0, url.lastIndexOf('/'));
        if (folder.startsWith("file:")) {
            copy(Path.of(URI.create(folder)), target);
            return;
        }
        int entry = folder.lastIndexOf("!/");
        if (!folder.startsWith("jar:file:") || entry != folder.indexOf("!/")) {
            throw new IOException("queztl-stock is not a plain jar: " + url);
        }
        Path jar = Path.of(URI.create(folder.substring("jar:".length(), entry)));
        try (FileSystem files = FileSystems.newFileSystem(jar)) {
            copy(files.getPath(folder.substring(entry + 1)), target);
        }
    }

    /** Copies a file, or a folder with all that it holds, also from another file system. */
    public static void copy(Path from, Path to) throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.walk(from)) {
            files = all.toList();
        }
        for (Path file : files) {
            Path copy = to.resolve(from.relativize(file).toString());
            if (Files.isDirectory(file)) {
                Files.createDirectories(copy);
            } else {
                Files.copy(file, copy);
            }
        }
    }
}
