package io.queztl.docker.dockerfile;

/** A Dockerfile that is malformed, exceeds a limit, or asks for something impossible. */
public final class DockerfileException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private static final int SHOWN_CHARACTERS = 80;

    /** The message is shown to the user. */
    public DockerfileException(String message) {
        super(message);
    }

    /** The user's text for a message: short, and without control characters. */
    public static String shown(String text) {
        String start =
                text.length() > SHOWN_CHARACTERS
                        ? text.substring(0, SHOWN_CHARACTERS) + "..."
                        : text;
        return start.replaceAll("\\p{Cntrl}", "?");
    }
}
