package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The arguments of {@code EXPOSE}. */
public final class ExposedPorts {
    /** An address and a port of the host may come first; Docker ignores them too. */
    private static final Pattern PORTS =
            Pattern.compile("(?:.*:)?([0-9]{1,5})(?:-([0-9]{1,5}))?(?:/(tcp|udp|sctp)?)?");

    private static final int MAX_PORT = 65535;

    private ExposedPorts() {}

    /** Each port as {@code NUMBER/PROTOCOL}. Only here can one variable yield several words. */
    public static List<String> of(Instruction instruction, Lexer lexer) {
        List<String> all = new ArrayList<>();
        for (String word : Words.split(String.join(" ", lexer.words(instruction)), '\0')) {
            Matcher ports = PORTS.matcher(word.toLowerCase(Locale.ROOT));
            boolean valid = ports.matches();
            int first = valid ? Integer.parseInt(ports.group(1)) : 0;
            int last = valid && ports.group(2) != null ? Integer.parseInt(ports.group(2)) : first;
            if (!valid || last < first || last > MAX_PORT) {
                throw new DockerfileException(
                        "invalid port '%s'; write 80, 53/udp or 8000-8010"
                                .formatted(DockerfileException.shown(word)));
            }
            for (int port = first; port <= last; port++) {
                all.add(port + "/" + (ports.group(3) == null ? "tcp" : ports.group(3)));
                lexer.count(all.getLast());
            }
        }
        return all;
    }
}
