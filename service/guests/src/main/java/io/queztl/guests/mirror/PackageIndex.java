package io.queztl.guests.mirror;

import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** The newest version of each package in some repositories. Messages of failures are clauses. */
public final class PackageIndex {
    /** The fields that are held in memory; Debian has over 60,000 packages. */
    private static final List<String> FIELDS =
            List.of(
                    "Package",
                    "Version",
                    "Source",
                    "Built-Using",
                    "Depends",
                    "Filename",
                    "Size",
                    "SHA256");

    private record Entry(SignedSuite suite, String version, String fields) {
        Entry orBetter(Entry other) {
            if (suite.isLastResort() != other.suite.isLastResort()) {
                return suite.isLastResort() ? other : this;
            }
            return DebianVersion.compare(other.version, version) > 0 ? other : this;
        }
    }

    private final Map<String, Entry> packages = new HashMap<>();
    private final List<String> problems = new ArrayList<>();

    /**
     * Fetches the indexes. Like apt, it reports a repository that fails, and uses the others.
     *
     * @param work a folder for downloads
     */
    public PackageIndex(
            List<Repository> repositories, Home home, Path work, Consumer<String> progress) {
        for (Repository repository : repositories) {
            progress.accept("reading the package index of " + repository);
            try {
                SignedSuite suite = new SignedSuite(repository, home, work, progress);
                suite.readPackages(each ->
                        packages.merge(
                                each.get("Package"),
                                new Entry(suite, each.get("Version"), each.text(FIELDS)),
                                Entry::orBetter));
            } catch (IOException e) {
                problems.add(Reasons.of(e));
                if (Thread.currentThread().isInterrupted()) {
                    return;
                }
                progress.accept("skipping %s: %s".formatted(repository, problems.getLast()));
            }
        }
    }

    /** Returns why repositories were skipped. */
    public List<String> problems() {
        return List.copyOf(problems);
    }

    /** Returns a package's entry, which is empty if no repository has it. */
    public Stanza describe(String name) throws IOException {
        Entry entry = packages.get(name);
        return entry == null ? Stanza.EMPTY : Stanza.all(entry.fields).getFirst();
    }

    /** Downloads and verifies a package's file. */
    public Path download(String name) throws IOException {
        Entry entry = packages.get(name);
        if (entry == null) {
            throw new IOException("the mirror has no package " + name);
        }
        Stanza fields = describe(name);
        return entry.suite.download(
                fields.get("Filename"), fields.get("Size"), fields.get("SHA256"));
    }
}
