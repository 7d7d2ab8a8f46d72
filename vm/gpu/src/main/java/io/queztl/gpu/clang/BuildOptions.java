package io.queztl.gpu.clang;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The options of a build (OpenCL 1.2, 5.6.4). Only those that OpenCL defines reach clang.
 *
 * @param flags clang's arguments, without the folders
 * @param folders the guest's folders of {@code -I}, as written
 */
public record BuildOptions(List<String> flags, List<String> folders) {
    private static final Pattern PASSED =
            Pattern.compile(
                    "-w|-Werror|-cl-std=CL1\\.[012]|-cl-(single-precision-constant|mad-enable|no-signed-zeros|unsafe-math-optimizations|finite-math-only|fast-relaxed-math|fp32-correctly-rounded-divide-sqrt)");

    /** These allow something, or ask for what is always done. */
    private static final Pattern WITHOUT_EFFECT =
            Pattern.compile(
                    "-g|-cl-(opt-disable|denorms-are-zero|strict-aliasing|kernel-arg-info)");

    private static final int MAX_LENGTH = 1 << 16;
    private static final int MAX_FOLDERS = 64;

    /**
     * Reads options.
     *
     * @throws IllegalArgumentException with a message for the build log
     */
    public static BuildOptions parse(String text) {
        List<String> flags = new ArrayList<>();
        List<String> folders = new ArrayList<>();
        for (Iterator<String> words = words(text).iterator(); words.hasNext(); ) {
            String word = words.next();
            if (word.matches("-[DUI]") && words.hasNext()) {
                word += words.next();
            }
            if (word.startsWith("-I") && word.length() > 2 && folders.size() < MAX_FOLDERS) {
                folders.add(word.substring(2));
            } else if (isPassed(word)) {
                flags.add(word);
            } else if (!WITHOUT_EFFECT.matcher(word).matches()) {
                throw new IllegalArgumentException("invalid option '%s'".formatted(word));
            }
        }
        return new BuildOptions(flags, folders);
    }

    private static boolean isPassed(String word) {
        return word.matches("-[DU]\\w.*") || PASSED.matcher(word).matches();
    }

    /** Returns options that another process has parsed, unless {@link #parse} would refuse them. */
    static BuildOptions checked(List<String> flags, List<String> folders) {
        if (folders.size() > MAX_FOLDERS || !flags.stream().allMatch(BuildOptions::isPassed)) {
            throw new IllegalArgumentException("invalid options");
        }
        return new BuildOptions(flags, folders);
    }

    /**
     * Reads the options of a link.
     *
     * @return whether they ask for a library
     * @throws IllegalArgumentException with a message for the build log
     */
    public static boolean createsLibrary(String text) {
        List<String> words = words(text);
        for (String word : words) {
            if (!word.matches("-create-library|-enable-link-options")
                    && !PASSED.matcher(word).matches()
                    && !WITHOUT_EFFECT.matcher(word).matches()) {
                throw new IllegalArgumentException("invalid option '%s'".formatted(word));
            }
        }
        return words.contains("-create-library");
    }

    /** Splits at white space outside double quotes. */
    private static List<String> words(String text) {
        if (text.length() > MAX_LENGTH) {
            throw new IllegalArgumentException("the options are longer than 64 KiB");
        }
        List<String> words = new ArrayList<>();
        StringBuilder word = new StringBuilder();
        boolean quoted = false;
        for (int i = 0; i <= text.length(); i++) {
            char c = i < text.length() ? text.charAt(i) : '\n';
            if (text.startsWith("\\\"", i)) {
                word.append(text.charAt(++i));
            } else if (c == '"') {
                quoted = !quoted;
            } else if (c > ' ' || c == ' ' && quoted) {
                word.append(c);
            } else if (!word.isEmpty()) {
                words.add(word.toString());
                word.setLength(0);
            }
        }
        return words;
    }
}
