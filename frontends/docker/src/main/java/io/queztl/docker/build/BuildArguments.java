package io.queztl.docker.build;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.dockerfile.Stage;
import io.queztl.docker.dockerfile.Words;
import io.queztl.docker.http.DockerException;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** {@code ARG}: the values that the client gives, and those declared before the first stage. */
final class BuildArguments {
    private static final String EPOCH = "SOURCE_DATE_EPOCH";

    private final Map<String, String> given;
    private final Map<String, String> global = new HashMap<>();
    private final Set<String> unused = new TreeSet<>();

    /**
     * @param given the values of {@code --build-arg}
     */
    BuildArguments(Map<String, String> given, Platform target) {
        this.given = given;
        Map.of("TARGET", target, "BUILD", Platform.NATIVE)
                .forEach((side, platform) -> {
                    global.put(side + "PLATFORM", platform.toString());
                    global.put(side + "OS", "linux");
                    global.put(side + "ARCH", platform.architecture());
                    global.put(side + "VARIANT", platform.variant());
                });
        global.replaceAll(given::getOrDefault);
        unused.addAll(given.keySet());
        unused.removeIf(StageWork::isProxy);
        // These are for the builder itself.
        unused.removeAll(List.of(EPOCH, "BUILDKIT_INLINE_CACHE"));
    }

    /** The time that dates the image, from the client or from an ARG before the first stage. */
    @Nullable Instant epoch() throws DockerException {
        String text = given.getOrDefault(EPOCH, global.getOrDefault(EPOCH, ""));
        if (!text.matches("[0-9]{0,11}")) {
            throw DockerException.invalid(
                    "invalid %s '%s': expected seconds since 1970."
                            .formatted(EPOCH, DockerfileException.shown(text)));
        }
        return text.isEmpty() ? null : Instant.ofEpochSecond(Long.parseLong(text));
    }

    /** The scope before the first stage, which FROM sees. */
    Map<String, String> global() {
        return global;
    }

    /** Given names that no ARG has declared so far. */
    Set<String> unused() {
        return unused;
    }

    /** Notes the names that a skipped stage declares: giving them is no mistake. */
    void skip(Stage stage) {
        for (Instruction each : stage.body()) {
            if (each.name().equals("ARG")) {
                each.words().forEach(word -> unused.remove(word.split("=", 2)[0]));
            }
        }
    }

    /**
     * Declares arguments in a scope. The client's value comes first, then the default, then the
     * global value. A name without any of them stays unset.
     *
     * @return the values that were set
     */
    Map<String, String> declare(Instruction each, Lexer lexer, Map<String, String> scope) {
        Map<String, String> set = new LinkedHashMap<>();
        for (String word : Words.split(each.text(), each.escape())) {
            String[] pair = word.split("=", 2);
            String name = lexer.word(pair[0]);
            if (name.isEmpty()) {
                throw new DockerfileException("names can not be blank");
            }
            unused.remove(name);
            String value = given.get(name);
            if (value == null) {
                value = pair.length > 1 ? lexer.word(pair[1]) : global.get(name);
            }
            if (value != null) {
                scope.put(name, value);
                set.put(name, value);
            }
        }
        return set;
    }
}
