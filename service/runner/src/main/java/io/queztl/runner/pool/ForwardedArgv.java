package io.queztl.runner.pool;

import io.queztl.api.LaunchEvent;
import io.queztl.base.files.Home;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A command line that the native client ({@code src/main/client}) forwards to a pool worker, before
 * the script {@code queztl} starts a JVM: a NUL, then the script, the environment, an empty string
 * and the arguments, each terminated by a NUL.
 */
final class ForwardedArgv {
    private static final String SCRIPT = "queztl.script";

    /** The variables that Queztl reads, except for {@code PATH}. */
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
                    "CEPH_CONF",
                    "CEPH_ARGS",
                    "CEPH_KEYRING",
                    "QUEZTL_CEPH_TIMEOUT",
                    "QUEZTL_ACCEL",
                    "QUEZTL_SECCOMP",
                    "QUEZTL_CONFINE",
                    "QUEZTL_CONFINE_ALLOW",
                    "QUEZTL_AOT");

    private ForwardedArgv() {}

    /** Whether a message is a forwarded command line. */
    static boolean is(byte[] message) {
        return message.length > 0 && message[0] == 0;
    }

    /** Encodes the end of the VM for the native client, which reads two integers. */
    static byte[] reply(LaunchEvent.Exited exited) {
        return ByteBuffer.allocate(2 * Integer.BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(exited.status())
                .putInt(exited.reading() ? 1 : 0)
                .array();
    }

    /**
     * Returns the arguments; null if they are not UTF-8, or if the client has another script or
     * other settings than this worker.
     */
    static String @Nullable [] arguments(byte[] message, Home home) {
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
            if (!Objects.equals(environment.get(name), home.environment().get(name))) {
                return null;
            }
        }
        return all.subList(middle + 1, all.size()).toArray(String[]::new);
    }
}
