package io.queztl.cli.image;

import io.queztl.api.Node;
import io.queztl.api.resource.ImageService;
import io.queztl.api.resource.ImageSummary;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.common.RemoveCommand;
import io.queztl.runner.ExitStatus;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl image pull}, {@code ls} and {@code rm}: OCI images on this host. */
public final class ImageStoreCommands {
    private ImageStoreCommands() {}

    /** Adds them, {@code push}, {@code tag} and {@code inspect} to {@code queztl image}. */
    public static CommandLine addTo(CommandLine image, HostIo io, Node node) {
        return image.addSubcommand(new Pull(io, node))
                .addSubcommand(new ImagePushCommand(io, node))
                .addSubcommand(new ImageTagCommand(node))
                .addSubcommand(new Ls(io, node))
                .addSubcommand(new Rm(io, node))
                .addSubcommand(new ImageInspectCommand(io));
    }

    /** Pulls images from their registries. */
    @Command(
            name = "pull",
            description = {
                "Pulls OCI images, or their current versions, from their registries.",
                "'debian' is rebuilt from the current packages."
            },
            mixinStandardHelpOptions = true)
    static final class Pull implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "such as alpine:3.20")
        private List<String> names = List.of();

        @Option(
                names = {"-q", "--quiet"},
                description = "do not print progress")
        private boolean quiet;

        Pull(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            PrintStream out = io.lines();
            Consumer<String> progress = quiet ? line -> {} : new Progress(io);
            for (String name : names) {
                if (name.equals(ImageService.DEBIAN)) {
                    out.println(name + " " + node.images().buildDebian(progress).release());
                } else {
                    ImageSummary image = node.images().pull(ImageReference.parse(name), progress);
                    out.println(image.name() + " " + image.digest());
                }
            }
            return ExitStatus.OK;
        }
    }

    /** Lists images. */
    @Command(
            name = "ls",
            description = "Lists the images on this host: Debian and OCI images.",
            mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-50s %-20s %12s";

        private final Node node;

        Ls(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected boolean prefersJson() {
            return true;
        }

        @Override
        protected List<String> heading() {
            return List.of(FORMAT.formatted("NAME", "DIGEST", "SIZE"));
        }

        @Override
        protected List<Row> rows() {
            List<Row> rows = new ArrayList<>();
            ImageService.Debian debian = node.images().debian();
            if (debian != null) {
                rows.add(row(new ImageSummary(ImageService.DEBIAN, "", debian.bytes(), null)));
            }
            node.images().list().forEach(image -> rows.add(row(image)));
            return rows;
        }

        private static Row row(ImageSummary image) {
            Map<String, Object> json = new LinkedHashMap<>();
            json.put("name", image.name());
            json.put("digest", image.digest());
            json.put("bytes", image.bytes());
            if (image.damage() != null) {
                json.put("damaged", image.damage());
                return new Row(
                        image.name(),
                        json,
                        "%-50s damaged: %s".formatted(image.name(), image.damage()));
            }
            String digest =
                    image.digest().isEmpty() ? "built here" : image.digest().substring(0, 19);
            return new Row(
                    image.name(),
                    json,
                    FORMAT.formatted(image.name(), digest, (image.bytes() >> 20) + " MiB"));
        }
    }

    /** Removes images. */
    @Command(name = "rm", description = "Removes images.", mixinStandardHelpOptions = true)
    static final class Rm extends RemoveCommand {
        private final Node node;

        @Option(
                names = {"-f", "--force"},
                description = "ignore images that do not exist")
        private boolean force;

        Rm(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected @Nullable String remove(String name) {
            ImageReference image =
                    name.equals(ImageService.DEBIAN) ? null : ImageReference.parse(name);
            boolean removed =
                    image == null ? node.images().removeDebian() : node.images().remove(image);
            if (!removed && !force) {
                throw new CommandException(
                        ErrorCode.BAD_IMAGE,
                        "image %s is not in the cache; 'queztl image ls' lists the images."
                                .formatted(image == null ? name : image));
            }
            return null;
        }
    }
}
