package io.queztl.guests.mirror;

import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One suite on a mirror: an entry of apt's sources (sources.list(5)).
 *
 * @param uri the mirror's root
 * @param suite such as {@code trixie}; in a flat repository a path that ends with a slash
 * @param signedBy key files, or an armored key; empty for the default keys
 * @param checksExpiry whether an index is refused after its {@code Valid-Until}
 */
public record Repository(
        String uri, String suite, List<String> components, String signedBy, boolean checksExpiry) {
    /** Debian 12 on Debian's own servers. */
    public static final List<Repository> DEBIAN =
            List.of(
                    ofDebian("debian", "bookworm"),
                    ofDebian("debian", "bookworm-updates"),
                    ofDebian("debian-security", "bookworm-security"));

    static final String ARCHITECTURE = "amd64";

    private static final Pattern LINE =
            Pattern.compile("deb\\s+(?:\\[([^]]*)]\\s*)?(\\S+)\\s+(\\S+)(.*)");

    /** The files of {@code /etc/apt} in which Debian and Ubuntu name their own mirrors. */
    private static final List<String> OWN_FILES =
            List.of("sources.list", "debian.sources", "ubuntu.sources");

    /**
     * Returns Debian 12 on a mirror. One with Debian's layout has the security updates beside it.
     */
    public static List<Repository> ofMirror(String uri) {
        Repository release = new Repository(uri, "bookworm", List.of("main"), "", true);
        // In http://debian, that word is the host's name.
        String security = uri.replaceFirst("(?<!:/)/debian/?$", "/debian-security");
        return security.equals(uri)
                ? List.of(release)
                : List.of(
                        release,
                        new Repository(security, "bookworm-security", List.of("main"), "", true));
    }

    private static Repository ofDebian(String archive, String suite) {
        return new Repository("http://deb.debian.org/" + archive, suite, List.of("main"), "", true);
    }

    /**
     * Reads a host's sources: the distribution's own, or if there are none, all others.
     *
     * @param folder such as {@code /etc/apt}
     */
    public static List<Repository> ofHost(Path folder) throws IOException {
        List<Path> files = new ArrayList<>(List.of(folder.resolve("sources.list")));
        if (Files.isDirectory(folder.resolve("sources.list.d"))) {
            try (Stream<Path> parts = Files.list(folder.resolve("sources.list.d"))) {
                parts.sorted().forEach(files::add);
            }
        }
        List<Repository> own = new ArrayList<>();
        List<Repository> others = new ArrayList<>();
        for (Path file : files) {
            String name = String.valueOf(file.getFileName());
            if (name.matches(".*\\.(list|sources)") && Files.isReadable(file)) {
                (OWN_FILES.contains(name) ? own : others).addAll(read(file));
            }
        }
        return own.isEmpty() ? others : own;
    }

    /** Reads the entries for x86-64 packages from a {@code .list} or {@code .sources} file. */
    public static List<Repository> read(Path file) throws IOException {
        String text;
        try {
            text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new IOException("cannot read %s (%s)".formatted(file, Reasons.of(e)), e);
        }
        List<Repository> all = new ArrayList<>();
        for (Stanza entry : Stanza.all(file.toString().endsWith(".list") ? stanzas(text) : text)) {
            List<String> architectures = entry.list("Architectures");
            if (!entry.list("Types").contains("deb")
                    || entry.get("Enabled").equals("no")
                    || !architectures.isEmpty() && !architectures.contains(ARCHITECTURE)) {
                continue;
            }
            for (String uri : entry.list("URIs")) {
                for (String suite : entry.list("Suites")) {
                    all.add(
                            new Repository(
                                    uri,
                                    suite,
                                    entry.list("Components"),
                                    entry.get("Signed-By"),
                                    !entry.get("Check-Valid-Until").equals("no")));
                }
            }
        }
        return all;
    }

    /** Converts the one-line format to the other. */
    private static String stanzas(String lines) {
        StringBuilder text = new StringBuilder();
        for (String line : lines.lines().toList()) {
            Matcher m = LINE.matcher(line.replaceFirst("#.*", "").strip());
            if (!m.matches()) {
                continue;
            }
            text.append(
                    "\nTypes: deb\nURIs: %s\nSuites: %s\nComponents: %s\n"
                            .formatted(m.group(2), m.group(3), m.group(4)));
            for (String option : (m.group(1) == null ? "" : m.group(1)).split("\\s+", -1)) {
                if (option.contains("=")) {
                    String field = option.replaceFirst("^arch=", "Architectures=");
                    text.append(field.replaceFirst("=", ": ").replace(',', ' ')).append('\n');
                }
            }
        }
        return text.toString();
    }

    boolean isFlat() {
        return suite.endsWith("/");
    }

    /** The folder of the indexes, below {@link #uri}. */
    String folder() {
        return isFlat() ? suite.replaceFirst("^\\.?/", "") : "dists/" + suite + "/";
    }

    /** Leaves out a user name and password. */
    @Override
    public String toString() {
        return uri.replaceFirst("//.*@", "//") + " " + suite;
    }
}
