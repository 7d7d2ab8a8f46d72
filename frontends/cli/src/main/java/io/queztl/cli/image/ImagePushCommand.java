package io.queztl.cli.image;

import io.queztl.api.Node;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.runner.ExitStatus;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl image push}: pushes OCI images to registries. */
@Command(
        name = "push",
        description = {
            "Pushes OCI images to the registries in their names.",
            "'queztl image tag' gives an image such a name."
        },
        mixinStandardHelpOptions = true)
final class ImagePushCommand implements Callable<Integer> {
    private final HostIo io;
    private final Node node;

    @Parameters(
            paramLabel = "NAME",
            arity = "1..*",
            description = "such as registry.example:5000/team/app:1")
    private List<String> names = List.of();

    @Option(
            names = {"-q", "--quiet"},
            description = "do not print progress")
    private boolean quiet;

    ImagePushCommand(HostIo io, Node node) {
        this.io = io;
        this.node = node;
    }

    @Override
    public Integer call() {
        PrintStream out = io.lines();
        Consumer<String> progress = quiet ? line -> {} : new Progress(io);
        for (String name : names) {
            ImageReference image = ImageReference.parse(name);
            out.println(image + " " + node.images().push(image, progress));
        }
        return ExitStatus.OK;
    }
}
