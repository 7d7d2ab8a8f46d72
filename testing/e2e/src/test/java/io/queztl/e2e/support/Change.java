package io.queztl.e2e.support;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * What CI has been asked to test.
 *
 * @param files the changed files, relative to the checkout
 */
public record Change(List<String> files) {
    /** Returns the list that {@code ./dev test --rest} has made; without one, every test runs. */
    static Optional<Change> ofThisRun() throws IOException {
        return System.getProperty("queztl.test.changed") instanceof String list
                ? Optional.of(new Change(Files.readAllLines(Path.of(list))))
                : Optional.empty();
    }

    /** Returns whether a test that is marked {@link WhenChanged} with these packages must run. */
    public boolean affects(Class<?> test, List<String> packages) {
        String folder = ".*/src/test/\\w+/" + test.getPackageName().replace('.', '/');
        return has(folder + "/(" + test.getSimpleName() + "\\.java|.*(?<!Test\\.java))")
                || packages.stream().anyMatch(this::touches);
    }

    /** Returns whether a source or resource of a package of the product has changed. */
    public boolean touches(String name) {
        String folder = name.replace(".*", "").replace('.', '/');
        return has(
                ".*/src/main/\\w+/io/queztl/" + folder + (name.endsWith("*") ? "/.+" : "/[^/]+"));
    }

    private boolean has(String regex) {
        return files.stream().anyMatch(Pattern.compile(regex).asMatchPredicate());
    }
}
