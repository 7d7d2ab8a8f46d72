package io.queztl.cli.image;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.guests.oci.ImagePush;
import io.queztl.guests.oci.ImageStore;
import io.queztl.runner.ExitStatus;
import java.io.PrintStream;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl image push}: sends OCI images to registries. */
@Command(
        name = "push",
        description = {
            "Sends OCI images to the registries that their names have.",
            "'queztl image tag' gives an image such a name."
        },
        mixinStandardHelpOptions = true)
final class ImagePushCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(
            paramLabel = "NAME",
            arity = "1..*",
            description = "such as registry.example:5000/team/app:1")
    private List<String> names = List.of();

    @Option(
            names = {"-q", "--quiet"},
            description = "say nothing of what is sent")
    private boolean quiet;

    ImagePushCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() {
        PrintStream out = io.lines();
        Consumer<String> progress = quiet ? what -> {} : new Progress(io);
        CacheFolder cache = CacheFolder.of(Home.current());
        ImagePush push = new ImagePush(cache, Home.current(), progress);
        for (String name : names) {
            ImageReference reference = ImageReference.parse(name);
            ImageStore.Image image =
                    stored(new ImageStore(cache, Home.current(), progress), reference);
            String[] last = {""};
            ImagePush.Pushed pushed =
                    push.push(
                            image,
                            reference,
                            (layer, status, done, size) -> {
                                if (!last[0].equals(layer + status)) {
                                    last[0] = layer + status;
                                    progress.accept(line(layer, status, size));
                                }
                            });
            out.println(image.reference() + " " + pushed.digest());
        }
        return ExitStatus.OK;
    }

    /** An image by its name, which must be there. */
    static ImageStore.Image stored(ImageStore store, ImageReference reference) {
        for (ImageStore.Image each : store.list()) {
            if (each.reference().equals(reference.toString())) {
                return each;
            }
        }
        throw new CommandException(
                ErrorCode.BAD_IMAGE,
                "the image %s is not in the cache; 'queztl image ls' lists those that are."
                        .formatted(reference));
    }

    private static String line(String layer, String status, long size) {
        String text = status.toLowerCase(Locale.ROOT) + " " + Digest.shown(layer);
        return size == 0
                ? text
                : String.format(Locale.ROOT, "%s, %.1f MiB", text, size / (double) (1 << 20));
    }
}
