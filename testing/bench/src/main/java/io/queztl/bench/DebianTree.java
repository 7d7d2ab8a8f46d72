package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.guests.debian.DebianSources;
import io.queztl.guests.stock.Apt;
import io.queztl.guests.stock.AptSources;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Programs of Debian that the guest runs, with their libraries: package files fetched by the host's
 * apt, without root, and unpacked into the cache folder once.
 *
 * @param name of the folder: another number when the packages or the unpacking change
 * @param packages what to fetch, with all that they depend on
 * @param origin where they come from
 */
record DebianTree(String name, List<String> packages, Origin origin) {
    private static final String BACKPORTS = DebianSources.RELEASE + "-backports";

    /** The sources of packages. */
    enum Origin {
        /** Those of the host's apt. */
        HOST,
        /** Debian 12, whatever the host runs. */
        DEBIAN_12,
        /** Debian 12, with the newer versions of its backports. */
        BACKPORTS
    }

    /** Work on the unpacked packages, before they enter the cache. */
    interface Setup {
        /** Completes the tree; {@code work} is a folder for temporary files. */
        void apply(Path tree, Path work) throws IOException, InterruptedException;
    }

    /** For the items that compute. */
    static final DebianTree TOOLS =
            new DebianTree(
                    "debian-1",
                    List.of(
                            "gzip",
                            "openssl",
                            "perl-base",
                            "python3-minimal",
                            "sqlite3",
                            "xz-utils",
                            "zstd"),
                    Origin.HOST);

    /** For the items of {@code --io}. */
    static final DebianTree IO =
            new DebianTree("debian-io-1", List.of("fio", "iperf3"), Origin.HOST);

    /**
     * Finds the tree in the cache, or builds it.
     *
     * @param progress receives one line for each slow step
     * @throws IOException if there is no apt, no network or no such package
     */
    Path obtain(CacheFolder cache, Consumer<String> progress)
            throws IOException, InterruptedException {
        return obtain(cache, progress, (tree, work) -> {});
    }

    /** Like {@link #obtain(CacheFolder, Consumer)}, with a last step of the build. */
    Path obtain(CacheFolder cache, Consumer<String> progress, Setup setup)
            throws IOException, InterruptedException {
        Path folder = cache.folder("bench");
        Path tree = folder.resolve(name);
        if (Files.isDirectory(tree)) {
            return tree;
        }
        Path work = Files.createTempDirectory(folder, "apt");
        try {
            Apt apt = new Apt(work, sources(work, cache.home()), cache.home());
            progress.accept("fetching the package lists");
            String trouble = apt.update();
            progress.accept("downloading " + String.join(", ", packages));
            List<Path> files;
            try {
                files = apt.downloadAll(packages, origin == Origin.BACKPORTS ? BACKPORTS : "");
            } catch (IOException e) {
                throw new IOException(trouble.isEmpty() ? e.getMessage() : trouble, e);
            }
            Path unpacked = Files.createDirectory(work.resolve("tree"));
            progress.accept("unpacking %d packages".formatted(files.size()));
            for (Path file : files) {
                Tool.run(List.of("dpkg-deb", "-x", file.toString(), unpacked.toString()));
            }
            setup.apply(unpacked, work);
            try {
                Files.move(unpacked, tree, StandardCopyOption.ATOMIC_MOVE);
            } catch (FileAlreadyExistsException | DirectoryNotEmptyException e) {
                // Another process was quicker; its tree is as good.
            }
            return tree;
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private AptSources sources(Path work, Home home) throws IOException {
        if (origin == Origin.HOST) {
            return AptSources.of(home);
        }
        List<String> lines = new ArrayList<>(DebianSources.ofHost(home).lines());
        if (origin == Origin.BACKPORTS) {
            String release = " " + DebianSources.RELEASE + " ";
            String main = lines.stream().filter(l -> l.contains(release)).findFirst().orElseThrow();
            lines.add(main.replace(release, " " + BACKPORTS + " "));
        }
        return new AptSources(Files.write(work.resolve("debian.list"), lines), "");
    }
}
