package io.queztl.runner.pool;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A command line that a process of a pool gets as it was typed, from the program that the script
 * {@code queztl} asks with before it starts a Java ({@code server/src/main/client}): a NUL, then
 * the script, the environment, an empty string and the words, each with a NUL behind it.
 */
final class ForwardedArgv {
    private static final String SCRIPT = "queztl.script";

    /** What Queztl looks for in its environment, but for where other programs are. */
    private static final List<String> NAMES =
            List.of(
                    "HOME",
                    "XDG_CACHE_HOME",
                    "XDG_CONFIG_HOME",
                    "XDG_DATA_HOME",
                    "TMPDIR",
                    "DOCKER_CONFIG",
                    "http_proxy",
                    "https_proxy",
                    "no_proxy",
                    "HTTP_PROXY",
                    "HTTPS_PROXY",
                    "NO_PROXY",
                    "QUEZTL_SECCOMP",
                    "QUEZTL_AOT");

    private ForwardedArgv() {}

    /** Whether a message is one. */
    static boolean is(byte[] message) {
        return message.length > 0 && message[0] == 0;
    }

    /**
     * Its words; null if they would mean something else here than where they were typed, or are no
     * text.
     */
    static String @Nullable [] words(byte[] message) {
        List<String> all = new ArrayList<>();
        try {
            String text =
                    StandardCharsets.UTF_8
                            .newDecoder()
                            .decode(ByteBuffer.wrap(message, 1, message.length - 1))
                            .toString();
            for (int start = 0, end; (end = text.indexOf('\0', start)) >= 0; start = end + 1) {
                all.add(text.substring(start, end));
            }
        } catch (CharacterCodingException e) {
            return null;
        }
        int middle = all.indexOf("");
        if (middle < 1 || !all.getFirst().equals(System.getProperty(SCRIPT))) {
            return null;
        }
        Map<String, String> environment = new HashMap<>();
        for (String each : all.subList(1, middle)) {
            int equals = each.indexOf('=');
            environment.put(
                    each.substring(0, Math.max(0, equals)),
                    each.substring(Math.max(0, equals + 1)));
        }
        for (String name : NAMES) {
            if (!Objects.equals(environment.get(name), System.getenv(name))) {
                return null;
            }
        }
        return all.subList(middle + 1, all.size()).toArray(String[]::new);
    }
}
