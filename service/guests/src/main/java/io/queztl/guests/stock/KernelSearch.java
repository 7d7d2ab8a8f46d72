package io.queztl.guests.stock;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The order in which the dependencies of a kernel's metapackage are downloaded and searched. Only a
 * package's files say whether it holds the kernel, modules or their list, but most dependencies,
 * such as firmware and the tools for an initramfs, are large and hold none of them. So those that
 * are tied to one build of the kernel come first, and the others only while something is missing.
 */
final class KernelSearch {
    /** Packages that can be installed for several kernels at once have the release in the name. */
    private static final Pattern RELEASE = Pattern.compile("[0-9]\\.[0-9]");

    /** Ends a hopeless search before it has downloaded a whole base system. */
    private static final int MAX_PACKAGES = 32;

    private final PackageSource packages;
    private final Deque<String> tied = new ArrayDeque<>();
    private final Deque<String> others = new ArrayDeque<>();
    private final Set<String> seen = new HashSet<>();

    KernelSearch(PackageSource packages, String metapackage) throws IOException {
        this.packages = packages;
        others.add(metapackage);
        addDependencies(metapackage);
    }

    /**
     * Returns the next package to search; null at the end.
     *
     * @param found whether the packages so far have a whole kernel
     */
    @Nullable String next(boolean found) throws IOException {
        while (seen.size() < MAX_PACKAGES && (!tied.isEmpty() || !found && !others.isEmpty())) {
            String name = tied.isEmpty() ? others.remove() : tied.remove();
            // Virtual packages have no version.
            if (!packages.version(name).isEmpty() && seen.add(name)) {
                addDependencies(name);
                return name;
            }
        }
        return null;
    }

    private void addDependencies(String name) throws IOException {
        for (PackageSource.Dependency each : packages.dependencies(name)) {
            (each.exact() || RELEASE.matcher(each.name()).find() ? tied : others).add(each.name());
        }
    }
}
