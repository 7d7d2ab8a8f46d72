package io.queztl.api.spec;

import io.queztl.base.json.JsonObject;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * An image's configuration (OCI image specification, "Image Configuration").
 *
 * @param entrypoint what always runs
 * @param command what is appended if the user gives no command
 * @param environment variables by name
 * @param workingFolder the command's working directory
 * @param user the command's user, {@code USER[:GROUP]}
 * @param volumes folders that exist even if no layer has them
 * @param ports the exposed ports, such as {@code 80/tcp}
 * @param layers digests of the unpacked layers
 * @param health its health check
 * @param stopSignal the signal that asks the command to end, see {@link SignalName}; empty for
 *     SIGTERM
 */
public record ImageConfig(
        List<String> entrypoint,
        List<String> command,
        Map<String, String> environment,
        String workingFolder,
        String user,
        List<String> volumes,
        List<String> ports,
        List<String> layers,
        HealthCheckSpec health,
        String stopSignal) {
    /** The platform of the images that can run. */
    public static final String PLATFORM = "linux/amd64";

    private static final String PATH =
            "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /** Creates a configuration without a stop signal. */
    public ImageConfig(
            List<String> entrypoint,
            List<String> command,
            Map<String, String> environment,
            String workingFolder,
            String user,
            List<String> volumes,
            List<String> ports,
            List<String> layers,
            HealthCheckSpec health) {
        this(
                entrypoint,
                command,
                environment,
                workingFolder,
                user,
                volumes,
                ports,
                layers,
                health,
                "");
    }

    /** Copies the collections. */
    public ImageConfig {
        entrypoint = List.copyOf(entrypoint);
        command = List.copyOf(command);
        environment = Collections.unmodifiableMap(new LinkedHashMap<>(environment));
        volumes = List.copyOf(volumes);
        ports = List.copyOf(ports);
        layers = List.copyOf(layers);
    }

    /** Returns the platform of a configuration, such as {@code linux/arm/v7}. */
    public static String platformOf(byte[] document) throws IOException {
        JsonObject all = JsonObject.parseDocument(document);
        // Tools that leave these out mean their own machine.
        String system = all.text("os").isEmpty() ? "linux" : all.text("os");
        String machine = all.text("architecture").isEmpty() ? "amd64" : all.text("architecture");
        String variant = all.text("variant");
        return FileTree.shown(system + "/" + machine + (variant.isEmpty() ? "" : "/" + variant));
    }

    /** Fails unless two platforms have the same system and architecture. */
    public static void requirePlatform(String actual, String needed) throws IOException {
        String[] has = actual.split("/", -1);
        String[] needs = needed.split("/", -1);
        if (has.length < 2 || !Arrays.equals(has, 0, 2, needs, 0, 2)) {
            throw new IOException(
                    "it is for %s on %s, not for %s on %s"
                            .formatted(
                                    has[0], has[Math.min(1, has.length - 1)], needs[0], needs[1]));
        }
    }

    /**
     * Parses an image's configuration, for any platform.
     *
     * @throws IOException if it is invalid
     */
    public static ImageConfig parse(byte[] document) throws IOException {
        JsonObject all = JsonObject.parseDocument(document);
        JsonObject config = all.object("config");
        Map<String, String> environment = new LinkedHashMap<>();
        environment.put("PATH", PATH);
        for (String each : config.texts("Env")) {
            int equals = each.indexOf('=');
            if (equals > 0) {
                environment.put(each.substring(0, equals), each.substring(equals + 1));
            }
        }
        String folder = config.text("WorkingDir");
        ImageConfig result =
                new ImageConfig(
                        config.texts("Entrypoint"),
                        config.texts("Cmd"),
                        environment,
                        folder.startsWith("/") ? folder : "/" + folder,
                        config.text("User"),
                        config.object("Volumes").names(),
                        config.object("ExposedPorts").names(),
                        all.object("rootfs").texts("diff_ids"),
                        HealthCheckSpec.of(config),
                        config.text("StopSignal"));
        List<String> texts = new ArrayList<>(result.entrypoint);
        texts.addAll(result.command);
        texts.addAll(environment.values());
        texts.add(folder);
        if (texts.stream().anyMatch(text -> text.indexOf('\0') >= 0)) {
            throw new IOException("its configuration has a NUL character");
        }
        return result;
    }

    /** Returns the command line for the user's arguments, which may be empty. */
    public List<String> words(List<String> given) {
        List<String> words = new ArrayList<>(entrypoint);
        words.addAll(given.isEmpty() ? command : given);
        return words;
    }
}
