package io.queztl.guests.stock;

import io.queztl.base.files.Home;
import io.queztl.guests.mirror.PackageIndex;
import io.queztl.guests.mirror.Repository;
import io.queztl.guests.mirror.Stanza;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Packages without apt: from the user's mirror, those that sources files name, or Debian's. */
final class MirrorPackages implements PackageSource {
    /** The environment variable that names the root of a Debian mirror. */
    static final String VARIABLE = "QUEZTL_PACKAGE_MIRROR";

    private final Path folder;
    private final Home home;
    private final Consumer<String> progress;
    private final List<Repository> repositories;
    private final String advice;
    private @Nullable PackageIndex index;

    private MirrorPackages(
            Path folder,
            List<Repository> repositories,
            String advice,
            Home home,
            Consumer<String> progress)
            throws IOException {
        this.folder = Files.createDirectories(folder);
        this.repositories = repositories;
        this.advice = advice;
        this.home = home;
        this.progress = progress;
    }

    /**
     * Selects the repositories: those that the user names, or the host's, or else Debian's.
     *
     * @param hostSources the folder of the host's sources files
     */
    static MirrorPackages open(
            Path folder, AptSources sources, Path hostSources, Home home, Consumer<String> progress)
            throws IOException {
        if (sources.file() instanceof Path file) {
            List<Repository> listed = Repository.read(file);
            String advice = "check the mirrors in " + file;
            if (listed.isEmpty()) {
                throw new AptException("the sources name no x86-64 packages", advice);
            }
            return new MirrorPackages(folder, listed, advice, home, progress);
        }
        if (!named(home).isEmpty()) {
            return new MirrorPackages(
                    folder,
                    Repository.ofMirror(named(home)),
                    "check the network and " + VARIABLE,
                    home,
                    progress);
        }
        List<Repository> own = Repository.ofHost(hostSources);
        return ofServers(folder, own.isEmpty() ? Repository.DEBIAN : own, home, progress);
    }

    /** Uses repositories that the user has not named. */
    static MirrorPackages ofServers(
            Path folder, List<Repository> servers, Home home, Consumer<String> progress)
            throws IOException {
        String advice =
                "check the network, or set %s to the URL of a Debian mirror".formatted(VARIABLE);
        return new MirrorPackages(folder, servers, advice, home, progress);
    }

    /** Returns the mirror that the user has named, or an empty string. */
    static String named(Home home) {
        return home.environment().getOrDefault(VARIABLE, "");
    }

    private PackageIndex index() {
        if (index == null) {
            index = new PackageIndex(repositories, home, folder, progress);
        }
        return index;
    }

    @Override
    public String update(List<String> names) throws IOException {
        for (String name : names) {
            if (!version(name).isEmpty()) {
                return name;
            }
        }
        List<String> problems = index().problems();
        throw new AptException(
                problems.isEmpty()
                        ? "the mirror has no package " + names.getFirst()
                        : problems.getFirst(),
                advice);
    }

    @Override
    public Stanza describe(String packageName) throws IOException {
        return index().describe(packageName);
    }

    @Override
    public Path download(String packageName) throws IOException {
        try {
            return index().download(packageName);
        } catch (IOException e) {
            throw new AptException(Reasons.of(e), advice);
        }
    }
}
