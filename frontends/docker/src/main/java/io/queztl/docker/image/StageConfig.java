package io.queztl.docker.image;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.dockerfile.Budget;
import io.queztl.docker.dockerfile.Dockerfile;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.ExposedPorts;
import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.http.DockerException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The {@code config} of an image that is being built, as the instructions change it. */
public final class StageConfig {
    private static final List<String> SHELL = List.of("/bin/sh", "-c");

    /** The search path of an image that sets none. */
    public static final String PATH =
            "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private static final int MAX_BYTES = 2 << 20;

    private final Map<String, @Nullable Object> members;
    private final Map<String, String> environment = new LinkedHashMap<>();

    /** The members that are objects and were changed: this stage's own copies. */
    private final Map<String, Map<String, @Nullable Object>> objects = new LinkedHashMap<>();

    private String author = "";
    private boolean environmentChanged;

    /** Whether CMD is from this stage rather than from its base. */
    private boolean ownCommand;

    /** Begins with the configuration of another image. */
    public StageConfig(JsonObject other) {
        members = new LinkedHashMap<>(other.members());
        for (String each : other.textOrTexts("Env")) {
            int equals = each.indexOf('=');
            if (equals > 0) { // images of other tools may have names alone
                environment.put(each.substring(0, equals), each.substring(equals + 1));
            }
        }
    }

    /** Every stage has a PATH, which {@code ENV PATH=/opt/bin:$PATH} relies on. */
    public void addDefaultPath() {
        environmentChanged |= environment.putIfAbsent("PATH", PATH) == null;
    }

    public JsonObject fields() {
        if (environmentChanged) {
            List<String> lines = new ArrayList<>();
            environment.forEach((name, value) -> lines.add(name + "=" + value));
            members.put("Env", lines);
            environmentChanged = false;
        }
        return new JsonObject(members);
    }

    /** A member that is a string; empty if there is none. */
    public String text(String member) {
        return new JsonObject(members).text(member);
    }

    /** Takes over the author of the base image. */
    public void author(String inherited) {
        author = inherited;
    }

    /** The value of MAINTAINER. */
    public String author() {
        return author;
    }

    public Map<String, String> environment() {
        return Collections.unmodifiableMap(environment);
    }

    /** Refuses a configuration above the limit. */
    public void checkSize() throws DockerException {
        if (Json.write(fields().members()).length() > MAX_BYTES) {
            throw DockerException.invalid(
                    "the image's configuration is larger than the limit of %d MiB"
                            .formatted(MAX_BYTES >> 20));
        }
    }

    /**
     * The configuration (OCI image specification), without {@code rootfs}, of an image that is made
     * in one step.
     *
     * @param earlier the history of its base
     * @param command what has changed the files
     */
    public Map<String, @Nullable Object> document(
            String madeBy, String comment, List<JsonObject> earlier, String command) {
        String now = Instant.now().toString();
        List<Object> history = new ArrayList<>();
        earlier.forEach(each -> history.add(each.members()));
        history.add(Map.of("created", now, "created_by", command, "comment", comment));
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("created", now);
        document.put("author", madeBy.isEmpty() ? author : madeBy);
        document.put("comment", comment);
        document.put("architecture", "amd64");
        document.put("os", "linux");
        document.put("config", fields().members());
        document.put("history", history);
        return document;
    }

    /** The program and the arguments of RUN, CMD or ENTRYPOINT. No variable is substituted. */
    public List<String> words(Instruction each) {
        List<String> array = each.array();
        return array == null ? inShell(each.textWithDocuments()) : array;
    }

    /** A command as the stage's shell runs it. */
    public List<String> inShell(String command) {
        List<String> own = new JsonObject(members).textOrTexts("Shell");
        List<String> words = new ArrayList<>(own.isEmpty() ? SHELL : own);
        words.add(command);
        return words;
    }

    /** An absolute path of the image; a relative one starts at the working folder. */
    public String inside(String path) {
        String whole = path.startsWith("/") ? path : text("WorkingDir") + "/" + path;
        if (whole.length() > IgnoreRules.MAX_PATTERN) {
            throw new DockerfileException(
                    "a path is longer than the limit of %d bytes"
                            .formatted(IgnoreRules.MAX_PATTERN));
        }
        return "/" + String.join("/", IgnoreRules.names(whole));
    }

    /** Takes the ONBUILD instructions of the base image: they are not inherited any further. */
    public List<Instruction> triggers() {
        String all = String.join("\n", fields().textOrTexts("OnBuild"));
        members.remove("OnBuild");
        return Dockerfile.read(all);
    }

    /** Adds labels. */
    public void label(Map<String, String> labels) {
        object("Labels").putAll(labels);
    }

    /** Applies instructions that a client sends without a Dockerfile, as with {@code --change}. */
    public void change(String instructions) throws DockerException {
        Budget budget = new Budget();
        try {
            for (Instruction each : Dockerfile.read(instructions)) {
                apply(each, new Lexer(each.escape(), environment::get, budget));
            }
        } catch (DockerfileException e) {
            throw DockerException.invalid("--change: " + e.getMessage());
        }
        checkSize();
    }

    /**
     * Applies an instruction that changes the configuration.
     *
     * @return what it has set, after substitution, as a JSON value
     */
    public Object apply(Instruction each, Lexer lexer) throws DockerException {
        return switch (each.name()) {
            case "ENV" -> {
                Map<String, String> pairs = lexer.pairs(each);
                environment.putAll(pairs);
                environmentChanged = true;
                yield pairs;
            }
            case "LABEL" -> {
                Map<String, String> pairs = lexer.pairs(each);
                label(pairs);
                yield pairs;
            }
            case "CMD" -> {
                ownCommand = true;
                yield set("Cmd", words(each));
            }
            case "ENTRYPOINT" -> {
                if (!ownCommand) {
                    members.put("Cmd", null); // it was meant for the base image's entry point
                }
                yield set("Entrypoint", words(each));
            }
            case "WORKDIR" -> set("WorkingDir", inside(lexer.word(each.text())));
            case "USER" -> set("User", lexer.word(each.text()));
            case "STOPSIGNAL" -> set("StopSignal", lexer.word(each.text()));
            case "SHELL" -> {
                List<String> array = each.array();
                if (array == null || array.isEmpty()) {
                    throw new DockerfileException(
                            "SHELL requires the arguments to be in JSON form");
                }
                yield set("Shell", array);
            }
            case "EXPOSE" -> add("ExposedPorts", ExposedPorts.of(each, lexer));
            case "VOLUME" -> {
                List<String> paths = lexer.words(each);
                if (paths.contains("")) {
                    throw new DockerfileException("VOLUME specified can not be an empty string");
                }
                yield add("Volumes", paths);
            }
            case "HEALTHCHECK" -> set("Healthcheck", HealthInstruction.read(each, lexer));
            case "ONBUILD" -> {
                List<String> all = new ArrayList<>(new JsonObject(members).textOrTexts("OnBuild"));
                all.add(each.textWithDocuments());
                members.put("OnBuild", all);
                yield all.getLast();
            }
            case "MAINTAINER" -> {
                author = each.text();
                yield author;
            }
            default ->
                    throw new DockerException(
                            DockerException.NOT_IMPLEMENTED,
                            "%s is not a valid change command.".formatted(each.name()));
        };
    }

    private Object set(String member, Object value) {
        members.put(member, value);
        return value;
    }

    private List<String> add(String member, List<String> names) {
        Map<String, @Nullable Object> all = object(member);
        names.forEach(name -> all.put(name, Map.of()));
        return names;
    }

    private Map<String, @Nullable Object> object(String member) {
        Map<String, @Nullable Object> own = objects.get(member);
        if (own == null) {
            own = new LinkedHashMap<>(new JsonObject(members).object(member).members());
            objects.put(member, own);
            members.put(member, own);
        }
        return own;
    }
}
