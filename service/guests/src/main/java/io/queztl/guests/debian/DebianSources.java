package io.queztl.guests.debian;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.guests.mirror.Repository;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The sources of Debian 12's packages: those of the host's apt sources that are Debian's, or else
 * Debian's servers. The guest is built from them and keeps using them.
 *
 * @param lines lines of a {@code sources.list}
 * @param proxies the proxies of the host's apt, as lines of an {@code apt.conf}
 */
public record DebianSources(List<String> lines, List<String> proxies) {
    /** The name of Debian 12. */
    public static final String RELEASE = "bookworm";

    private static final List<String> SUITES =
            List.of(RELEASE, RELEASE + "-updates", RELEASE + "-security");
    private static final List<String> SERVERS =
            Repository.DEBIAN.stream()
                    .map(each -> "deb %s %s main".formatted(each.uri(), each.suite()))
                    .toList();
    private static final int SECONDS = 60;

    /** Queries the host's apt. */
    public static DebianSources ofHost(Home home) throws IOException {
        String targets =
                output(
                        home,
                        "apt-get",
                        "indextargets",
                        "--format",
                        "$(RELEASE) $(COMPONENT) $(ORIGIN) $(REPO_URI)",
                        "Created-By: Packages");
        return of(targets, output(home, "apt-config", "dump"));
    }

    /**
     * Selects the sources.
     *
     * @param targets one line per package list of the host: suite, component, origin (may be empty)
     *     and URI
     * @param configuration the output of {@code apt-config dump}
     */
    static DebianSources of(String targets, String configuration) {
        Set<String> lines = new LinkedHashSet<>();
        for (String target : targets.lines().toList()) {
            String[] parts = target.split(" ", -1);
            // The origin is known only once the host has fetched its lists.
            boolean debians =
                    parts.length == 4
                            && SUITES.contains(parts[0])
                            && parts[1].equals("main")
                            && (parts[2].equals("Debian") || parts[2].isEmpty())
                            && parts[3].matches("https?://[!-~]+");
            if (debians) {
                lines.add("deb %s %s main".formatted(parts[3], parts[0]));
            }
        }
        boolean whole = lines.stream().anyMatch(line -> line.endsWith(" " + RELEASE + " main"));
        List<String> proxies = new ArrayList<>();
        for (String line : configuration.lines().toList()) {
            if (line.matches("Acquire::https?::Proxy \"[!-~&&[^\"]]+\";")) {
                proxies.add(line);
            }
        }
        return new DebianSources(whole ? List.copyOf(lines) : SERVERS, List.copyOf(proxies));
    }

    /** The proxies that a guest can reach, too. */
    List<String> guestProxies() {
        return proxies.stream()
                .filter(line -> !line.matches(".*[/@](localhost|127\\.[0-9.]+|\\[::1])[:/\"].*"))
                .toList();
    }

    /** Returns a program's output, or an empty string if it is not installed. */
    private static String output(Home home, String... command) throws IOException {
        Process process;
        try {
            process =
                    HostProgram.builder(List.of(command), home)
                            .redirectInput(Path.of("/dev/null").toFile())
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
        } catch (IOException e) {
            return "";
        }
        try {
            String text =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return process.waitFor(SECONDS, TimeUnit.SECONDS) ? text : "";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } finally {
            process.destroy();
        }
    }
}
