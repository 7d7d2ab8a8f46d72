package io.queztl.docker.dockerfile;

/** Bounds the memory and the time that substitution takes in one build. */
public final class Budget {
    /** The longest variable or argument that Linux passes to a program. */
    private static final int MAX_VALUE = 128 << 10;

    private static final long MAX_TEXT = 8 << 20;
    private static final long MAX_STEPS = 50_000_000;

    private long text;
    private long steps;

    /** Refuses a value that has grown too long. */
    static void checkValue(CharSequence value) {
        if (value.length() > MAX_VALUE) {
            throw new DockerfileException(
                    "a value is longer than the limit of %d characters".formatted(MAX_VALUE));
        }
    }

    /** Counts text that a variable has yielded. */
    void substituted(int characters) {
        text += characters;
        if (text > MAX_TEXT) {
            throw new DockerfileException(
                    "variables and port ranges expand to more than the limit of %d characters in one build"
                            .formatted(MAX_TEXT));
        }
    }

    /** Counts steps of pattern matching. */
    void matched(int count) {
        steps += count;
        if (steps > MAX_STEPS) {
            throw new DockerfileException(
                    "the patterns of variables take more than the limit of %d steps in one build"
                            .formatted(MAX_STEPS));
        }
    }
}
