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

/** Packages without apt: from the mirror that the user names, or those that sources files name. */
final class MirrorPackages implements PackageSource {
    /** The environment variable that names the root of a Debian mirror. */
    static final String VARIABLE = "QUEZTL_PACKAGE_MIRROR";

    private static final String SUITE = "bookworm";

    private final Path folder;
    private final Home home;
    private final Consumer<String> progress;
    private final List<Repository> repositories;
    private final String advice;
    private @Nullable PackageIndex index;

    MirrorPackages(Path folder, AptSources sources, Home home, Consumer<String> progress)
            throws IOException {
        this(folder, sources, Path.of("/etc/apt"), home, progress);
    }

    /**
     * Selects the repositories.
     *
     * @param hostSources the folder of the host's sources files
     * @throws AptException if no mirror is named
     */
    MirrorPackages(
            Path folder, AptSources sources, Path hostSources, Home home, Consumer<String> progress)
            throws IOException {
        this.folder = Files.createDirectories(folder);
        this.home = home;
        this.progress = progress;
        Path file = sources.file();
        String nameOne = "set %s to the URL of a Debian mirror".formatted(VARIABLE);
        if (file != null) {
            repositories = Repository.read(file);
            advice = "check the mirrors in " + file;
        } else if (!named(home).isEmpty()) {
            repositories = List.of(new Repository(named(home), SUITE, List.of("main"), "", true));
            advice = "check the network and " + VARIABLE;
        } else {
            repositories = Repository.ofHost(hostSources);
            advice = nameOne;
        }
        if (repositories.isEmpty()) {
            throw file == null
                    ? new AptException("this host has no apt-get, and no mirror is set", nameOne)
                    : new AptException("the sources name no x86-64 packages", advice);
        }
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
