package io.queztl.docker.build;

import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Tells the client what a build does. */
public interface BuildProgress {
    /** The steps that follow are for one of several platforms. */
    default void platform(Platform platform) {}

    /** An instruction begins; the calls that follow are about it. */
    void step(int number, int total, String instruction) throws IOException;

    /** The result of the instruction comes from the cache. */
    void cached() throws IOException;

    /** The id of an image or a container, which only the classic client shows. */
    void detail(String text) throws IOException;

    /** What a command has printed, or a remark of the builder. */
    void output(byte[] bytes, boolean errors) throws IOException;

    /** Shows a line of the builder, such as a retry of a pull. */
    default void remark(String line) {
        try {
            output((line + "\n").getBytes(StandardCharsets.UTF_8), false);
        } catch (IOException e) {
            // The client has disconnected, which the build's next output reports.
        }
    }

    /** Something that the user asked for has no effect. */
    void warning(String text) throws IOException;
}
