package io.queztl.api.spec;

import io.queztl.base.json.JsonObject;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.util.ArrayList;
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

    /**
     * Parses an image's configuration.
     *
     * @throws IOException if it is invalid, or for another platform
     */
    public static ImageConfig parse(byte[] document) throws IOException {
        JsonObject all = JsonObject.parseDocument(document);
        String system = all.text("os");
        String machine = all.text("architecture");
        // Tools that leave both out mean their own machine.
        if (!system.matches("linux|") || !machine.matches("amd64|")) {
            throw new IOException(
                    "it is for %s on %s, not for linux on amd64"
                            .formatted(FileTree.shown(system), FileTree.shown(machine)));
        }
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
