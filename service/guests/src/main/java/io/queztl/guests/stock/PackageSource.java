package io.queztl.guests.stock;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.guests.mirror.Stanza;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Verified x86-64 packages of Debian or Ubuntu, by the host's apt or straight from a mirror. */
public interface PackageSource {
    /**
     * Chooses apt if the host has it and the user has named no mirror: only apt knows its proxies,
     * credentials, transports and pins.
     *
     * @param folder holds the indexes and downloads
     * @param progress receives a line for each slow step
     */
    static PackageSource open(Path folder, AptSources sources, Home home, Consumer<String> progress)
            throws IOException {
        return MirrorPackages.named(home).isEmpty() && HostProgram.find("apt-get", home) != null
                ? new Apt(folder, sources, home, progress)
                : MirrorPackages.open(folder, sources, Path.of("/etc/apt"), home, progress);
    }

    /**
     * Fetches the package indexes, once, and picks one of several equivalent packages.
     *
     * @param names in order of preference
     * @return the first that is available
     * @throws AptException if none is available
     */
    String update(List<String> names) throws IOException;

    /** Returns a package's entry in the indexes, which is empty if none has it. */
    Stanza describe(String packageName) throws IOException;

    /** Downloads and verifies one package file. */
    Path download(String packageName) throws IOException;

    /** A package's version, or an empty string if no index has it. */
    default String version(String packageName) throws IOException {
        return describe(packageName).get("Version");
    }

    /** Returns the line that announces the download of a package, with its version and size. */
    default String announcement(String packageName) throws IOException {
        Stanza entry = describe(packageName);
        String line = ("downloading " + packageName + " " + entry.get("Version")).strip();
        String size = entry.get("Size");
        return size.matches("[0-9]{1,18}")
                ? String.format(
                        Locale.ROOT,
                        "%s, %.1f MiB",
                        line,
                        Long.parseLong(size) / (double) (1 << 20))
                : line;
    }

    /**
     * A package that another one needs.
     *
     * @param exact whether it is needed in one particular version
     */
    record Dependency(String name, boolean exact) {}

    /** Returns the dependencies of a package; of alternatives, the first. */
    default List<Dependency> dependencies(String packageName) throws IOException {
        return Stream.of(describe(packageName).get("Depends").split(","))
                .map(each ->
                        new Dependency(
                                each.strip().replaceFirst("(?s)[^a-z0-9.+-].*", ""),
                                each.matches("(?s)[^|(]*\\(\\s*=.*")))
                .filter(each -> !each.name().isEmpty())
                .toList();
    }

    /**
     * Downloads a package and extracts one regular file.
     *
     * @param file its path in the package, without a leading slash
     */
    default void extract(String packageName, String file, Path target) throws IOException {
        extract(packageName, List.of(file), target);
    }

    /** Like {@link #extract(String, String, Path)}, for a file that has one of several paths. */
    default void extract(String packageName, List<String> files, Path target) throws IOException {
        new DebArchive(download(packageName)).extract(files::contains, files.getFirst(), target);
    }
}
