package io.queztl.docker.build;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.dockerfile.Stage;
import io.queztl.docker.dockerfile.Words;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** {@code ARG}: the values that the client gives, and those declared before the first stage. */
final class BuildArguments {
    private final Map<String, String> given;
    private final Map<String, String> global = new HashMap<>();
    private final Set<String> unused = new TreeSet<>();

    /**
     * @param given the values of {@code --build-arg}
     */
    BuildArguments(Map<String, String> given) {
        this.given = given;
        for (String side : new String[] {"TARGET", "BUILD"}) {
            global.put(side + "PLATFORM", "linux/amd64");
            global.put(side + "OS", "linux");
            global.put(side + "ARCH", "amd64");
            global.put(side + "VARIANT", "");
        }
        global.replaceAll(given::getOrDefault);
        unused.addAll(given.keySet());
        // Tools give the latter to every engine that takes buildx.
        unused.removeIf(name -> StageWork.isProxy(name) || name.equals("BUILDKIT_INLINE_CACHE"));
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
