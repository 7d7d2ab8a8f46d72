package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.QueztlVersion;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.Containers;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.FileStep;
import io.queztl.docker.dockerfile.Budget;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.dockerfile.Stage;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.StepStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Builds an image from a Dockerfile. Each {@code RUN} runs in a {@link BuildVm}; the changes of
 * {@code COPY}, {@code ADD} and {@code WORKDIR} are collected, and written when the disk is next
 * needed. The result of a step is cached under a key that covers all its inputs.
 */
public final class Build {
    /** The prefix of every cache key: another version may build another image. */
    private static final String RULES = QueztlVersion.TEXT + "\n";

    private final Containers containers;
    private final BuildOptions options;
    private final BuildProgress progress;
    private final BaseImages images;
    private final StepStore store;
    private final BuildDisks disks;
    private final StageWork work;
    private final BuildSources sources;
    private final BuildArguments arguments;
    private final Budget budget = new Budget();

    /** The build cache, by the key of each step. */
    private final Map<String, StepStore.Step> known = new HashMap<>();

    /** The finished stages, by number. */
    private final Map<Integer, BuildStage> built = new HashMap<>();

    private List<Stage> stages = List.of();
    private int steps;

    /**
     * Prepares a build.
     *
     * @param disks holds the build's temporary files
     */
    public Build(
            Containers containers,
            BuildDisks disks,
            BuildSources sources,
            BuildOptions options,
            BuildClient client,
            BuildProgress progress)
            throws IOException {
        this.containers = containers;
        this.sources = sources;
        this.options = options;
        this.progress = progress;
        this.disks = disks;
        store = containers.images().steps();
        work = new StageWork(containers, disks, options, client, progress);
        images = new BaseImages(containers.images(), disks, options, client, progress);
        arguments = new BuildArguments(options.arguments());
        List<StepStore.Step> cached = store.list().reversed();
        cached.forEach(step -> step.result().keys().forEach(key -> known.put(key, step)));
        for (StepStore.Step step : cached) {
            // Prefer entries that have a disk for exactly this step.
            List<String> keys = step.result().keys();
            keys.subList(step.result().first(), keys.size()).forEach(key -> known.put(key, step));
        }
    }

    private static DockerException failed(Instruction each, DockerfileException e) {
        return DockerException.invalid(each.failure(e.getMessage()));
    }

    /** Refuses all other flags. */
    static void requireFlags(Instruction each, Set<String> supported) throws DockerException {
        for (String flag : each.flags().keySet()) {
            if (!supported.contains(flag)) {
                throw new DockerException(
                        DockerException.NOT_IMPLEMENTED,
                        "line %d: flag '--%s' of %s is unknown or not supported; remove it."
                                .formatted(each.line(), flag, each.name()));
            }
        }
    }

    /** Builds the target stage and the stages that it uses, and stores the image. */
    public StoredImages.Stored run(List<Instruction> file)
            throws DockerException, IOException, InterruptedException {
        try {
            return buildTarget(file);
        } finally {
            work.removeVm();
        }
    }

    private StoredImages.Stored buildTarget(List<Instruction> file)
            throws DockerException, IOException, InterruptedException {
        for (String warning : options.warnings()) {
            progress.warning(warning);
        }
        stages = Stage.split(file);
        steps = file.size() + (options.labels().isEmpty() ? 0 : 1);
        for (int i = 0; i < (stages.isEmpty() ? file.size() : stages.getFirst().start()); i++) {
            declare(file.get(i), i + 1);
        }
        Stage target = target();
        for (Stage each :
                target.withDependencies(stages, global(target.from()), this::isReplaced)) {
            build(each);
        }
        stages.stream().filter(each -> !built.containsKey(each.number())).forEach(arguments::skip);
        BuildStage stage = build(target);
        if (!options.labels().isEmpty()) {
            String labels = Json.write(new TreeMap<>(options.labels()));
            Instruction each = new Instruction("LABEL", Map.of(), labels, List.of(), 0, '\\');
            progress.step(steps, steps, each.toString());
            stage.config.label(options.labels());
            perform(stage, each, labels, null, null);
        }
        return finish(stage);
    }

    /** An instruction before the first stage. */
    private void declare(Instruction each, int step) throws DockerException, IOException {
        progress.step(step, steps, each.toString());
        try {
            if (!each.name().equals("ARG")) {
                throw new DockerfileException("no build stage in current context");
            }
            arguments.declare(each, global(each), arguments.global());
        } catch (DockerfileException e) {
            throw failed(each, e);
        }
    }

    private Lexer global(Instruction each) {
        return new Lexer(each.escape(), arguments.global()::get, budget);
    }

    private Stage target() throws DockerException {
        if (stages.isEmpty()) {
            throw DockerException.invalid("the Dockerfile has no FROM instruction");
        }
        String name = options.target().toLowerCase(Locale.ROOT);
        if (name.isEmpty()) {
            return stages.getLast();
        }
        return stages.stream()
                .filter(each -> each.name().equals(name))
                .findFirst()
                .orElseThrow(() ->
                        DockerException.invalid(
                                "failed to reach build target %s in Dockerfile"
                                        .formatted(options.target())));
    }

    private StoredImages.Stored finish(BuildStage stage)
            throws DockerException, IOException, InterruptedException {
        if (!arguments.unused().isEmpty()) {
            progress.warning(
                    "One or more build-args [%s] were not consumed"
                            .formatted(String.join(" ", arguments.unused())));
        }
        stage.config.checkSize();
        BuildDisks.Disk disk = work.settled(stage);
        ImageStore.Image created =
                containers
                        .images()
                        .store()
                        .make(
                                stage.result(disks, disk),
                                Json.write(stage.document()).getBytes(StandardCharsets.UTF_8),
                                null);
        return containers.images().get(created.reference());
    }

    /**
     * Names an image that was built.
     *
     * @return the names in full
     */
    public static List<String> tag(
            StoredImages images, StoredImages.Stored created, List<String> tags)
            throws IOException {
        List<String> names = new ArrayList<>();
        for (String tag : tags) {
            ImageReference reference = ImageReference.parse(tag);
            images.store().name(created.image(), reference);
            images.report("tag", created.id(), reference.toString());
            names.add(reference.toString());
        }
        for (String name : created.names()) {
            // The tags replace the placeholder name.
            if (!tags.isEmpty() && name.matches(StoredImages.UNNAMED)) {
                images.store().remove(ImageReference.parse(name));
            }
        }
        return names;
    }

    // ---- stages

    /** Builds a stage, unless that has been done. */
    private BuildStage build(Stage source)
            throws DockerException, IOException, InterruptedException {
        BuildStage stage = built.get(source.number());
        if (stage != null) {
            return stage;
        }
        int step = source.start() + 1;
        Instruction current = source.from();
        try {
            progress.step(step, steps, current.toString());
            stage = begin(source);
            for (Instruction each : source.body()) {
                current = each;
                progress.step(++step, steps, each.toString());
                step(source, stage, each, each);
            }
        } catch (DockerfileException e) {
            throw failed(current, e);
        }
        built.put(source.number(), stage);
        return stage;
    }

    private BuildStage begin(Stage source)
            throws DockerException, IOException, InterruptedException {
        Instruction from = source.from();
        Lexer lexer = global(from);
        requireFlags(from, Set.of("platform"));
        BuildOptions.requireThisPlatform(lexer.flag(from, "platform"));
        BuildStage stage = begin(source, lexer.word(from.words().getFirst()));
        stage.cached = options.cached().test(source.name());
        List<Instruction> triggers = stage.config.triggers();
        if (!triggers.isEmpty()) {
            String line = "# Executing %d build triggers\n".formatted(triggers.size());
            progress.output(line.getBytes(StandardCharsets.UTF_8), false);
        }
        for (Instruction trigger : triggers) {
            step(source, stage, trigger, from);
        }
        return stage;
    }

    private BuildStage begin(Stage source, String image)
            throws DockerException, IOException, InterruptedException {
        if (image.isEmpty()) {
            throw new DockerfileException("the base name should not be blank");
        }
        BuildStage earlier = earlier(source, image);
        if (earlier != null) {
            earlier.config.checkSize();
            return new BuildStage(earlier, work.settled(earlier));
        }
        BuildContext folder = options.folders().get(image);
        if (folder != null || image.equals("scratch")) {
            progress.detail("");
            BuildStage stage =
                    new BuildStage(
                            "scratch", null, RULES + "scratch", null, new JsonObject(Map.of()));
            if (folder != null) {
                CopyStep copy =
                        StepMounts.copy(
                                new BuildSources.Origin(folder, false).find("").getFirst(), "/");
                perform(stage, source.from(), copy.key(), at(source.from(), copy), null);
            }
            return stage;
        }
        StoredImages.Stored base = images.get(image);
        progress.detail(Digest.shown(base.id()));
        return new BuildStage(
                image, base.image(), RULES + base.id(), disks.of(base.image()), base.document());
    }

    /** Whether {@code --build-context} has a name. */
    private boolean isReplaced(String name) {
        return options.folders().containsKey(name) || options.images().containsKey(name);
    }

    private @Nullable BuildStage earlier(Stage user, String name)
            throws DockerException, IOException, InterruptedException {
        Stage stage = isReplaced(name) ? null : user.earlier(stages, name);
        return stage == null ? null : build(stage);
    }

    /** The files that {@code --from} names: those of the context if it is empty. */
    private BuildSources.Origin origin(Stage user, String from)
            throws DockerException, IOException, InterruptedException {
        if (from.isEmpty()) {
            return sources.context();
        }
        BuildContext folder = options.folders().get(from);
        if (folder != null) {
            return new BuildSources.Origin(folder, false);
        }
        BuildStage stage = earlier(user, from);
        if (stage == null && from.matches("[0-9]{1,3}")) {
            throw new DockerfileException("--from=%s names no earlier stage".formatted(from));
        }
        return sources.ofDisk(stage == null ? images.disk(from) : work.settled(stage));
    }

    // ---- steps

    /**
     * @param place the line of the Dockerfile that errors name: for a trigger, its FROM
     */
    private void step(Stage source, BuildStage stage, Instruction each, Instruction place)
            throws DockerException, IOException, InterruptedException {
        Lexer lexer = new Lexer(each.escape(), stage::variable, budget);
        switch (each.name()) {
            case "RUN" -> {
                StageWork.Command command =
                        new BuildRun(each, lexer, progress)
                                .command(stage.config, from -> origin(source, from));
                perform(stage, each, command.key(stage.arguments), null, command);
            }
            case "COPY", "ADD" -> {
                BuildSources.Origin from = origin(source, lexer.flag(each, "from"));
                CopyStep copy = new BuildCopy(each, lexer, sources).step(stage.config, from);
                perform(stage, each, copy.key(), at(place, copy), null);
            }
            case "WORKDIR" -> {
                String path = stage.config.apply(each, lexer).toString();
                FileStep folder = FileStep.workingFolder(path, stage.config.text("User"));
                perform(stage, each, path, at(place, folder), null);
            }
            case "ARG" ->
                    perform(
                            stage,
                            each,
                            arguments.declare(each, lexer, stage.arguments),
                            null,
                            null);
            default -> perform(stage, each, stage.config.apply(each, lexer), null, null);
        }
    }

    /** A change is applied after later instructions were read, so it must know its own line. */
    private static StageWork.Change at(Instruction place, FileStep step) {
        return files -> {
            try {
                step.applyTo(files);
            } catch (DockerfileException e) {
                throw failed(place, e);
            }
        };
    }

    /**
     * Takes a step's result from the cache, or runs the step.
     *
     * @param what all that decides the result, as a JSON value
     */
    private void perform(
            BuildStage stage,
            Instruction each,
            Object what,
            StageWork.@Nullable Change change,
            StageWork.@Nullable Command command)
            throws DockerException, IOException, InterruptedException {
        String key = stage.after(each.name() + " " + Json.write(what));
        StepStore.Step existing = stage.cached ? known.get(key) : null;
        Instant done = null;
        if (existing != null) {
            progress.cached();
            store.used(List.of(existing));
            done = existing.time(key);
        }
        BuildDisks.Disk cached =
                existing != null && existing.hasDiskOf(key) ? disks.of(store, existing) : null;
        BuildDisks.Disk result = null;
        if (cached == null && change != null) {
            stage.pending.add(change);
        } else if (cached == null && command != null) {
            result = work.update(stage, command);
        }
        stage.add(each, key, done == null ? Instant.now() : done);
        if (cached != null) {
            stage.disk(cached);
            stage.taken(cached);
        } else if (result != null) {
            work.cache(stage, result);
        }
    }
}
