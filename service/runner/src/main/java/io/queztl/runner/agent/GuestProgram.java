package io.queztl.runner.agent;

import io.queztl.api.control.ControlException;
import io.queztl.linux.Terminal.Size;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A program for the guest's agent to run.
 *
 * @param argv the program, which is searched for in {@code PATH}, and its arguments
 * @param variables {@code NAME=VALUE}, overriding those of the agent
 * @param folder its working directory; empty for the agent's
 * @param user {@code UID:GID[:GROUP...]}; empty for the agent's
 * @param terminal the size of its terminal; null for pipes
 * @param reads whether it has standard input
 * @param settings limits, groups and capabilities in the agent's encoding; empty for none, which is
 *     all that the agents in older snapshots understand
 */
public record GuestProgram(
        List<String> argv,
        List<String> variables,
        String folder,
        String user,
        @Nullable Size terminal,
        boolean reads,
        String settings) {
    /** The limit for arguments, variables and working directory together. */
    public static final int MAX_BYTES = 200 << 10;

    /** The script by which another VM's runner asks for a {@link #relay} of TCP ports. */
    public static final String RELAY_SCRIPT = "exec /dev/.queztl/agent -r";

    /** The setting of a program that runs beside the container, and so outlives its process 1. */
    private static final String OUTSIDE = "o,";

    private static final int MAX_STRINGS = 4000;
    private static final int HEADER = 8;
    private static final int WITH_TERMINAL = 1;
    private static final int WITHOUT_INPUT = 2;
    private static final int WITH_USER = 4;
    private static final int WITH_SETTINGS = 8;

    /** Creates a program without settings. */
    public GuestProgram(
            List<String> argv,
            List<String> variables,
            String folder,
            String user,
            @Nullable Size terminal,
            boolean reads) {
        this(argv, variables, folder, user, terminal, reads, "");
    }

    /** Creates a program with standard input and without settings. */
    public GuestProgram(
            List<String> argv,
            List<String> variables,
            String folder,
            String user,
            @Nullable Size terminal) {
        this(argv, variables, folder, user, terminal, true);
    }

    /** Copies the lists. */
    public GuestProgram {
        argv = List.copyOf(argv);
        variables = List.copyOf(variables);
    }

    /** Returns a program that runs a line in the guest's shell, without a terminal. */
    public static GuestProgram script(String line) {
        return new GuestProgram(List.of("sh", "-c", line), List.of(), "", "", null);
    }

    /** Returns the relay of the Unix sockets at these paths; without any, of TCP ports. */
    public static GuestProgram relay(List<String> paths) {
        List<String> argv = new ArrayList<>(List.of("/dev/.queztl/agent", "-r"));
        argv.addAll(paths);
        return new GuestProgram(argv, List.of(), "/", "", null, true, OUTSIDE);
    }

    /** Whether this is a {@link #relay}. */
    public boolean isRelay() {
        return settings.equals(OUTSIDE);
    }

    /** Returns this program with other settings. */
    public GuestProgram with(String other) {
        return new GuestProgram(argv, variables, folder, user, terminal, reads, other);
    }

    /**
     * Encodes the program for the agent.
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
                        "invalid variable '%s'; expected NAME=VALUE.".formatted(variable));
            }
            append(text, variable);
        }
        append(text, "");
        for (String argument : argv) {
            append(text, argument);
        }
        if (argv.isEmpty() || argv.getFirst().isEmpty()) {
            throw new ControlException("no program to run was given; name one.");
        }
        if (text.size() > MAX_BYTES || argv.size() + variables.size() > MAX_STRINGS) {
            throw new ControlException(
                    "the command is too long: it has %d bytes in %d arguments, and the limit is %d in %d."
                            .formatted(text.size(), argv.size(), MAX_BYTES, MAX_STRINGS));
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
                    "the command contains a NUL character, which cannot be passed to a program.");
        }
        text.writeBytes(string.getBytes(StandardCharsets.UTF_8));
        text.write(0);
    }
}
