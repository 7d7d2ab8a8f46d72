package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A {@code FROM} and the instructions up to the next one.
 *
 * @param number counted from 0
 * @param name in lower case; the number if it has no name
 * @param start the index of {@code from} among all instructions of the file
 */
public record Stage(int number, String name, int start, Instruction from, List<Instruction> body) {
    /** The stages of a file. The instructions before the first one belong to none. */
    public static List<Stage> split(List<Instruction> file) {
        List<Stage> stages = new ArrayList<>();
        for (int i = 0; i < file.size(); i++) {
            Instruction each = file.get(i);
            if (each.name().equals("FROM")) {
                int number = stages.size();
                stages.add(new Stage(number, name(each, number), i, each, new ArrayList<>()));
            } else if (!stages.isEmpty()) {
                stages.getLast().body.add(each);
            }
        }
        return stages;
    }

    private static String name(Instruction from, int number) {
        List<String> words = from.words();
        if (words.size() == 3 && words.get(1).equalsIgnoreCase("AS")) {
            return words.get(2).toLowerCase(Locale.ROOT);
        }
        if (words.size() != 1) {
            throw failed(from, "write FROM IMAGE or FROM IMAGE AS NAME");
        }
        return String.valueOf(number);
    }

    private static DockerfileException failed(Instruction from, @Nullable String reason) {
        return new DockerfileException(from.failure(reason));
    }

    /** The last stage before this one that has a name or a number; null if there is none. */
    public @Nullable Stage earlier(List<Stage> all, String word) {
        for (Stage each : all.subList(0, number).reversed()) {
            if (each.name.equals(word.toLowerCase(Locale.ROOT))
                    || word.equals(String.valueOf(each.number))) {
                return each;
            }
        }
        return null;
    }

    /**
     * This stage and those that it uses, in the order of the file. A stage is left out if only a
     * stage's own variable or an ONBUILD trigger names it, since neither is known yet.
     *
     * @param global evaluates {@code FROM}
     * @param replaced whether the client has given a name another meaning
     */
    public List<Stage> withDependencies(List<Stage> all, Lexer global, Predicate<String> replaced) {
        BitSet needed = new BitSet();
        needed.set(number);
        for (int i = number; i >= 0; i = needed.previousSetBit(i - 1)) {
            for (String word : all.get(i).origins(global)) {
                Stage used = replaced.test(word) ? null : all.get(i).earlier(all, word);
                if (used != null) {
                    needed.set(used.number);
                }
            }
        }
        return needed.stream().mapToObj(all::get).toList();
    }

    private List<String> origins(Lexer global) {
        List<String> words = new ArrayList<>();
        try {
            words.add(global.word(from.words().getFirst()));
        } catch (DockerfileException e) {
            throw failed(from, e.getMessage());
        }
        for (Instruction each : body) {
            words.addAll(each.values("from"));
            words.addAll(RunMount.origins(each));
        }
        return words;
    }
}
