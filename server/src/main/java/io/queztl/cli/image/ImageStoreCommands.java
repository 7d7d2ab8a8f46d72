package io.queztl.cli.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.ListOptions;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.oci.ImageStore;
import io.queztl.runner.ExitStatus;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl image pull}, {@code ls} and {@code rm}: OCI images on this host. */
public final class ImageStoreCommands {
    private ImageStoreCommands() {}

    /** Adds them, {@code push}, {@code tag} and {@code inspect} to {@code queztl image}. */
    public static CommandLine addTo(CommandLine image, HostIo io) {
        return image.addSubcommand(new Pull(io))
                .addSubcommand(new ImagePushCommand(io))
                .addSubcommand(new ImageTagCommand())
                .addSubcommand(new Ls(io))
                .addSubcommand(new Rm(io))
                .addSubcommand(new ImageInspectCommand(io));
    }

    private static ImageStore store(HostIo io) {
        return new ImageStore(cache(), Home.current(), progress(io));
    }

    private static CacheFolder cache() {
        return CacheFolder.of(Home.current());
    }

    private static Consumer<String> progress(HostIo io) {
        return new Progress(io);
    }

    /** Fetches images from their registries. */
    @Command(
            name = "pull",
            description = {
                "Fetches OCI images, or what has changed of them, from their registries.",
                "'debian' is built again, of the packages that there are now."
            },
            mixinStandardHelpOptions = true)
    static final class Pull implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "such as alpine:3.20")
        private List<String> names = List.of();

        @Option(
                names = {"-q", "--quiet"},
                description = "say nothing of what is fetched")
        private boolean quiet;

        Pull(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            PrintStream out = io.lines();
            Consumer<String> progress = quiet ? what -> {} : progress(io);
            for (String name : names) {
                if (name.equals(DebianImage.NAME)) {
                    DebianImage image = DebianImage.build(cache(), progress);
                    out.println(DebianImage.NAME + " " + image.release());
                    continue;
                }
                ImageStore.Image image =
                        new ImageStore(cache(), Home.current(), progress)
                                .pull(ImageReference.parse(name));
                out.println(image.reference() + " " + image.digest());
            }
            return ExitStatus.OK;
        }
    }

    /** Lists images. */
    @Command(
            name = "ls",
            description = "Lists the images on this host: Debian and OCI images.",
            mixinStandardHelpOptions = true)
    static final class Ls implements Callable<Integer> {
        private static final String FORMAT = "%-50s %-20s %12s%n";

        private final HostIo io;

        @Mixin private ListOptions form = new ListOptions();

        Ls(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            PrintStream out = io.lines();
            List<ImageStore.Image> images = store(io).list();
            List<ImageStore.Damaged> damaged = store(io).damaged();
            DebianImage debian = DebianImage.cached(cache());
            if (form.json) {
                List<Map<String, Object>> all = new ArrayList<>();
                if (debian != null) {
                    all.add(fields(DebianImage.NAME, "", debian.bytes()));
                }
                images.forEach(i -> all.add(fields(i.reference(), i.digest(), i.bytes())));
                for (ImageStore.Damaged each : damaged) {
                    Map<String, Object> fields = fields(each.reference(), each.digest(), 0);
                    fields.put("damaged", each.reason());
                    all.add(fields);
                }
                out.println(Json.write(all));
                return ExitStatus.OK;
            }
            if (form.quiet) {
                if (debian != null) {
                    out.println(DebianImage.NAME);
                }
                images.forEach(image -> out.println(image.reference()));
                damaged.forEach(image -> out.println(image.reference()));
                return ExitStatus.OK;
            }
            out.printf(FORMAT, "NAME", "DIGEST", "SIZE");
            if (debian != null) {
                String size = "%d MiB".formatted(debian.bytes() >> 20);
                out.printf(Locale.ROOT, FORMAT, DebianImage.NAME, "built here", size);
            }
            for (ImageStore.Image image : images) {
                out.printf(
                        Locale.ROOT,
                        FORMAT,
                        image.reference(),
                        image.digest().substring(0, 19),
                        "%d MiB".formatted(image.bytes() >> 20));
            }
            damaged.forEach(
                    each -> out.printf("%-50s damaged: %s%n", each.reference(), each.reason()));
            return ExitStatus.OK;
        }

        private static Map<String, Object> fields(String name, String digest, long bytes) {
            Map<String, Object> fields = new LinkedHashMap<>();
            fields.put("name", name);
            fields.put("digest", digest);
            fields.put("bytes", bytes);
            return fields;
        }
    }

    /** Removes images. */
    @Command(name = "rm", description = "Removes images.", mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "as 'queztl image ls' says")
        private List<String> names = List.of();

        @Option(
                names = {"-f", "--force"},
                description = "an image that is not there is no error")
        private boolean force;

        Rm(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            for (String name : names) {
                boolean debian = name.equals(DebianImage.NAME);
                String whole = debian ? name : ImageReference.parse(name).toString();
                boolean there =
                        debian
                                ? DebianImage.remove(cache())
                                : store(io).remove(ImageReference.parse(name));
                if (!there && !force) {
                    throw new CommandException(
                            ErrorCode.BAD_IMAGE,
                            "the image %s is not in the cache; 'queztl image ls' lists those that are."
                                    .formatted(whole));
                }
            }
            return ExitStatus.OK;
        }
    }
}
