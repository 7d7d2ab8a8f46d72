package io.queztl.cli.image;

import io.queztl.api.Node;
import io.queztl.api.spec.ImageReference;
import io.queztl.runner.ExitStatus;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl image tag}: another name for an OCI image. */
@Command(
        name = "tag",
        description = "Gives an image another name, for example to push it to another registry.",
        mixinStandardHelpOptions = true)
final class ImageTagCommand implements Callable<Integer> {
    private final Node node;

    @Parameters(index = "0", paramLabel = "NAME", description = "a name from 'queztl image ls'")
    private String name = "";

    @Parameters(index = "1", paramLabel = "NEW", description = "such as registry.example/app:1")
    private String other = "";

    ImageTagCommand(Node node) {
        this.node = node;
    }

    @Override
    public Integer call() {
        node.images().tag(ImageReference.parse(name), ImageReference.parse(other));
        return ExitStatus.OK;
    }
}
