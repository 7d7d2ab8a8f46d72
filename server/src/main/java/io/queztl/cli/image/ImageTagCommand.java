package io.queztl.cli.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.ImageStore;
import io.queztl.runner.ExitStatus;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl image tag}: another name for an OCI image. */
@Command(
        name = "tag",
        description = "Gives an image another name, such as that of a registry to push it to.",
        mixinStandardHelpOptions = true)
final class ImageTagCommand implements Callable<Integer> {
    @Parameters(index = "0", paramLabel = "NAME", description = "as 'queztl image ls' says")
    private String name = "";

    @Parameters(index = "1", paramLabel = "NEW", description = "such as registry.example/app:1")
    private String other = "";

    @Override
    public Integer call() {
        ImageStore store =
                new ImageStore(CacheFolder.of(Home.current()), Home.current(), line -> {});
        store.name(
                ImagePushCommand.stored(store, ImageReference.parse(name)),
                ImageReference.parse(other));
        return ExitStatus.OK;
    }
}
