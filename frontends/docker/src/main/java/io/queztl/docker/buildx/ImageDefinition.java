package io.queztl.docker.buildx;

import io.queztl.api.spec.Digest;
import io.queztl.docker.grpc.Message;
import java.io.IOException;
import java.util.List;

/**
 * The only LLB {@code Definition} that the engine knows: an image, by its name. The client gets it
 * with each result, and sends it back when another target of the same bake builds on that result.
 */
final class ImageDefinition {
    /** Begins the name of an image. */
    static final String SCHEME = "docker-image://";

    // Fields of Definition and of Op.
    private static final int OPERATIONS = 1;
    private static final int METADATA = 2;
    private static final int INPUTS = 1;
    private static final int SOURCE = 3;

    private ImageDefinition() {}

    static Message of(String name) {
        Message source = new Message().add(SOURCE, new Message().add(1, SCHEME + name));
        String digest = Digest.of(source.encoded());
        // The last operation only names the result. The client insists on metadata, even if empty.
        Message last = new Message().add(INPUTS, new Message().add(1, digest));
        return new Message()
                .add(OPERATIONS, source)
                .add(OPERATIONS, last)
                .put(METADATA, digest, "");
    }

    /** Whether a definition begins with a Git repository or a download instead. */
    static boolean isRemote(Message definition) throws IOException {
        List<Message> operations = definition.messages(OPERATIONS);
        return !operations.isEmpty()
                && operations.getFirst().message(SOURCE).text(1).matches("(git|https?)://.*");
    }

    /** The image's name with its scheme; empty for any other definition. */
    static String image(Message definition) throws IOException {
        List<Message> operations = definition.messages(OPERATIONS);
        return operations.size() == 2 ? operations.getFirst().message(SOURCE).text(1) : "";
    }
}
