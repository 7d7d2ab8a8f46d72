package io.queztl.runner.agent;

import io.queztl.api.control.ControlException;
import io.queztl.linux.Terminal.Size;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the guest's agent is to run.
 *
 * @param words the program, which is looked for as by a shell, and its arguments
 * @param variables {@code NAME=VALUE}, in place of those of the agent
 * @param folder where it starts; empty for the agent's
 * @param user whom it runs as, {@code UID:GID[:GROUP...]}; empty for the agent's
 * @param terminal the size of the terminal that it gets; null for pipes
 * @param reads whether it has input
 * @param settings limits, groups and capabilities, as the agent reads them; empty for none, which
 *     is all that the agents in older snapshots understand
 */
public record GuestProgram(
        List<String> words,
        List<String> variables,
        String folder,
        String user,
        @Nullable Size terminal,
        boolean reads,
        String settings) {
    /** The most bytes of words, variables and folder. */
    public static final int MAX_BYTES = 200 << 10;

    private static final int MAX_STRINGS = 4000;
    private static final int HEADER = 8;
    private static final int WITH_TERMINAL = 1;
    private static final int WITHOUT_INPUT = 2;
    private static final int WITH_USER = 4;
    private static final int WITH_SETTINGS = 8;

    /** One without settings. */
    public GuestProgram(
            List<String> words,
            List<String> variables,
            String folder,
            String user,
            @Nullable Size terminal,
            boolean reads) {
        this(words, variables, folder, user, terminal, reads, "");
    }

    /** One that has input. */
    public GuestProgram(
            List<String> words,
            List<String> variables,
            String folder,
            String user,
            @Nullable Size terminal) {
        this(words, variables, folder, user, terminal, true);
    }

    /** Copies the lists. */
    public GuestProgram {
        words = List.copyOf(words);
        variables = List.copyOf(variables);
    }

    /** A line for the guest's shell, without a terminal. */
    public static GuestProgram script(String line) {
        return new GuestProgram(List.of("sh", "-c", line), List.of(), "", "", null);
    }

    /** The same with these settings. */
    public GuestProgram with(String other) {
        return new GuestProgram(words, variables, folder, user, terminal, reads, other);
    }

    /**
     * As the agent reads it.
     *
     * @throws ControlException if it is too long, or has what a Linux program cannot be given
     */
    byte[] encoded() throws ControlException {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        if (!user.isEmpty()) {
            append(text, user);
        }
        if (!settings.isEmpty()) {
            append(text, settings);
        }
        append(text, folder);
        for (String variable : variables) {
            if (variable.indexOf('=') < 1) {
                throw new ControlException(
                        "'%s' is no variable; say NAME=VALUE.".formatted(variable));
            }
            append(text, variable);
        }
        append(text, "");
        for (String word : words) {
            append(text, word);
        }
        if (words.isEmpty() || words.getFirst().isEmpty()) {
            throw new ControlException("there is no program to run; name one.");
        }
        if (text.size() > MAX_BYTES || words.size() + variables.size() > MAX_STRINGS) {
            throw new ControlException(
                    "the command has %d bytes in %d words; at most %d in %d go to a guest."
                            .formatted(text.size(), words.size(), MAX_BYTES, MAX_STRINGS));
        }
        ByteBuffer b = ByteBuffer.allocate(HEADER + text.size()).order(ByteOrder.LITTLE_ENDIAN);
        Size size = terminal == null ? new Size(0, 0) : terminal;
        b.putInt(
                (terminal == null ? 0 : WITH_TERMINAL)
                        | (reads ? 0 : WITHOUT_INPUT)
                        | (user.isEmpty() ? 0 : WITH_USER)
                        | (settings.isEmpty() ? 0 : WITH_SETTINGS));
        b.putShort((short) size.rows()).putShort((short) size.columns());
        return b.put(text.toByteArray()).array();
    }

    private static void append(ByteArrayOutputStream text, String string) throws ControlException {
        if (string.indexOf('\0') >= 0) {
            throw new ControlException(
                    "a word of the command has a NUL, which no program can get.");
        }
        text.writeBytes(string.getBytes(StandardCharsets.UTF_8));
        text.write(0);
    }
}
