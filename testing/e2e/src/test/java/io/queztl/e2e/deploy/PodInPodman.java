package io.queztl.e2e.deploy;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Runs the containers of a Kubernetes pod with Podman, as far as Queztl's own manifests need it:
 * their arguments, variables, user and volumes, with all that {@code restricted} forbids taken
 * away.
 *
 * @param spec the pod's {@code spec}
 */
record PodInPodman(TestPodman podman, String name, Object spec) {
    private static final String TO_JSON =
            "import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.argv[1])))";

    static Object parse(String yaml) throws Exception {
        return Objects.requireNonNull(
                Json.parse(Tool.run("/usr/bin/python3", "-c", TO_JSON, yaml)));
    }

    /** Follows keys through objects, and takes the first element of a list on the way. */
    static Object at(Object document, String... keys) {
        Object value = document;
        for (String key : keys) {
            Object parent = value instanceof List<?> list ? list.getFirst() : value;
            value = Objects.requireNonNull(((Map<?, ?>) parent).get(key), key);
        }
        return value;
    }

    /** Returns the folder behind a volume, which anyone may write, as an {@code emptyDir}. */
    Path volume(String volume) throws IOException {
        Path folder = Files.createDirectories(podman.folder().resolve(name).resolve(volume));
        return Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwxrwxrwx"));
    }

    /** Returns the start of a command that runs the first container of a list in the spec. */
    List<String> options(String list) throws IOException {
        List<String> words = new ArrayList<>(List.of("run", "--read-only-tmpfs=false"));
        words.addAll(ContainerImageTest.RESTRICTED);
        words.add("--user=" + at(spec, "securityContext", "runAsUser"));
        for (Object variable : (List<?>) at(spec, list, "env")) {
            if (((Map<?, ?>) variable).get("value") instanceof String value) {
                words.add("--env=%s=%s".formatted(at(variable, "name"), value));
            }
        }
        for (Object mount : (List<?>) at(spec, list, "volumeMounts")) {
            Path folder = volume((String) at(mount, "name"));
            words.add("--volume=%s:%s".formatted(folder, at(mount, "mountPath")));
        }
        return words;
    }

    /** Starts the first container of a list, under the pod's name. */
    void start(String list, String... more) throws Exception {
        List<String> words = options(list);
        words.addAll(List.of("--detach", "--name=" + name));
        words.addAll(List.of(more));
        words.add((String) at(spec, list, "image"));
        for (Object argument : (List<?>) at(spec, list, "args")) {
            words.add(argument.toString().replace("$(POD_NAME)", name));
        }
        podman.done(words.toArray(String[]::new));
    }

    /** Waits until a command succeeds in the container of {@link #start}. */
    void await(List<?> command) throws Exception {
        List<String> words = new ArrayList<>(List.of("exec", name));
        command.forEach(word -> words.add(word.toString()));
        podman.await(
                command.toString(), () -> podman.run(words.toArray(String[]::new)).status() == 0);
    }
}
