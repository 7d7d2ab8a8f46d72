package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.Json;
import io.queztl.docker.container.Containers;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.FileStep;
import io.queztl.docker.dockerfile.Budget;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.HereDocument;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.StepStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Builds an image from a Dockerfile. Each {@code RUN} is a VM on the stage's disk; the changes of
 * {@code COPY}, {@code ADD} and {@code WORKDIR} are collected, and written when the disk is next
 * needed. The result of a step is cached under a key that covers all its inputs.
 */
final class Build {
    /**
     * The prefix of every cache key. Change it when a Dockerfile starts to yield a different image.
     */
    private static final String RULES = "rules 2\n";

    private static final String STEP = "Step %d/%d : %s\n";

    private final Containers containers;
    private final BuildOptions options;
    private final Progress progress;
    private final StepStore store;
    private final BuildDisks disks;
    private final StageWork work;
    private final BuildSources sources;
    private final BuildArguments arguments;
    private final Budget budget = new Budget();

    /** The build cache, by the key of each step. */
    private final Map<String, StepStore.Step> known = new HashMap<>();

    /** The finished stages, by number and by name in lower case. */
    private final Map<String, BuildStage> stages = new HashMap<>();

    /** The disks of the images that {@code --from} has named. */
    private final Map<String, BuildDisks.Disk> imageDisks = new HashMap<>();

    /** Sends progress to the client. */
    @FunctionalInterface
    interface Progress {
        void text(String text) throws IOException;
    }

    /**
     * @param disks holds the build's temporary files
     */
    Build(
            Containers containers,
            BuildDisks disks,
            BuildSources sources,
            BuildOptions options,
            Progress progress)
            throws IOException {
        this.containers = containers;
        this.sources = sources;
        this.options = options;
        this.progress = progress;
        this.disks = disks;
        store = containers.images().steps();
        work = new StageWork(store, disks, new BuildVm(containers, disks, progress), options);
        arguments = new BuildArguments(options.arguments());
        if (options.cached()) {
            List<StepStore.Step> steps = store.list().reversed();
            steps.forEach(step -> step.result().keys().forEach(key -> known.put(key, step)));
            for (StepStore.Step step : steps) {
                // Prefer entries that have a disk for exactly this step.
                List<String> keys = step.result().keys();
                keys.subList(step.result().first(), keys.size())
                        .forEach(key -> known.put(key, step));
            }
        }
    }

    private static DockerException failed(Instruction each, DockerfileException e) {
        return DockerException.invalid(
                "line %d: %s failed: %s".formatted(each.line(), each.name(), e.getMessage()));
    }

    /** Refuses all other flags. */
    static void requireFlags(Instruction each, Set<String> supported) throws DockerException {
        for (String flag : each.flags().keySet()) {
            if (!supported.contains(flag)) {
                throw new DockerException(
                        DockerException.NOT_IMPLEMENTED,
                        "line %d: flag '--%s' of %s is unknown or needs BuildKit; remove it."
                                .formatted(each.line(), flag, each.name()));
            }
        }
    }

    /** Runs the instructions, and stores the image. */
    StoredImages.Stored run(List<Instruction> file)
            throws DockerException, IOException, InterruptedException {
        BuildStage stage = null;
        String target = options.target().toLowerCase(Locale.ROOT);
        String name = "";
        int number = -1;
        int step = 1;
        int steps = file.size() + (options.labels().isEmpty() ? 0 : 1);
        for (Instruction each : file) {
            boolean from = each.name().equals("FROM");
            if (from && stage != null) {
                if (name.equals(target)) {
                    break;
                }
                stages.put(name, stage);
                stages.put(String.valueOf(number), stage);
            }
            progress.text(STEP.formatted(step++, steps, each));
            try {
                Lexer global = new Lexer(each.escape(), arguments.global()::get, budget);
                if (from) {
                    name = stageName(each, ++number);
                    stage = begin(each, global);
                } else if (stage != null) {
                    step(stage, each, each);
                } else if (each.name().equals("ARG")) {
                    arguments.declare(each, global, arguments.global());
                } else {
                    throw new DockerfileException("no build stage in current context");
                }
            } catch (DockerfileException e) {
                throw failed(each, e);
            }
        }
        if (stage == null) {
            throw DockerException.invalid("the Dockerfile has no FROM instruction");
        }
        if (!target.isEmpty() && !name.equals(target)) {
            throw DockerException.invalid(
                    "failed to reach build target %s in Dockerfile".formatted(options.target()));
        }
        if (!options.labels().isEmpty()) {
            String labels = Json.write(new TreeMap<>(options.labels()));
            Instruction each = new Instruction("LABEL", Map.of(), labels, List.of(), 0, '\\');
            progress.text(STEP.formatted(steps, steps, each));
            stage.config.label(options.labels());
            perform(stage, each, labels, null, null);
        }
        return finish(stage);
    }

    private StoredImages.Stored finish(BuildStage stage)
            throws DockerException, IOException, InterruptedException {
        if (!arguments.unused().isEmpty()) {
            progress.text(
                    "[Warning] One or more build-args [%s] were not consumed\n"
                            .formatted(String.join(" ", arguments.unused())));
        }
        stage.config.checkSize();
        BuildDisks.Disk disk = work.settled(stage);
        ImageStore.Image created =
                containers
                        .images()
                        .store()
                        .make(
                                disks.config(disk),
                                Json.write(stage.document()).getBytes(StandardCharsets.UTF_8),
                                null);
        return containers.images().get(created.reference());
    }

    // ---- stages

    private static String stageName(Instruction from, int number) {
        List<String> words = from.words();
        if (words.size() == 3 && words.get(1).equalsIgnoreCase("AS")) {
            return words.get(2).toLowerCase(Locale.ROOT);
        }
        if (words.size() != 1) {
            throw new DockerfileException("write FROM IMAGE or FROM IMAGE AS NAME");
        }
        return String.valueOf(number);
    }

    private BuildStage begin(Instruction from, Lexer lexer)
            throws DockerException, IOException, InterruptedException {
        requireFlags(from, Set.of("platform"));
        BuildOptions.requireThisPlatform(lexer.flag(from, "platform"));
        BuildStage stage = begin(lexer.word(from.words().getFirst()));
        List<Instruction> triggers = stage.config.triggers();
        if (!triggers.isEmpty()) {
            progress.text("# Executing %d build triggers\n".formatted(triggers.size()));
        }
        for (Instruction trigger : triggers) {
            step(stage, trigger, from);
        }
        return stage;
    }

    private BuildStage begin(String image)
            throws DockerException, IOException, InterruptedException {
        if (image.isEmpty()) {
            throw new DockerfileException("the base name should not be blank");
        }
        BuildStage earlier = stages.get(image.toLowerCase(Locale.ROOT));
        if (earlier != null) {
            earlier.config.checkSize();
            return new BuildStage(earlier, work.settled(earlier));
        }
        if (image.equals("scratch")) {
            progress.text(" ---> \n");
            return new BuildStage(image, RULES + image, null, new Fields(Map.of()));
        }
        StoredImages.Stored base = image(image);
        progress.text(" ---> %s\n".formatted(Digest.shown(base.id())));
        return new BuildStage(image, RULES + base.id(), disks.of(base.image()), base.document());
    }

    /** An image of the store, pulled first if necessary. */
    private StoredImages.Stored image(String name) throws DockerException, IOException {
        StoredImages.Stored existing = options.pull() ? null : containers.images().find(name);
        if (existing != null) {
            return existing;
        }
        ImageReference reference = ImageReference.parse(name);
        containers.images().store().as(options.logins().of(reference)).pull(reference);
        return containers.images().get(reference.toString());
    }

    /** The disk of an earlier stage, by its name or number, or of an image. */
    private BuildDisks.Disk disk(String from)
            throws DockerException, IOException, InterruptedException {
        BuildStage stage = stages.get(from.toLowerCase(Locale.ROOT));
        if (stage != null) {
            return work.settled(stage);
        }
        if (from.matches("[0-9]{1,3}")) {
            throw new DockerfileException("--from=%s names no earlier stage".formatted(from));
        }
        BuildDisks.Disk disk = imageDisks.get(from);
        if (disk == null) {
            disk = disks.of(image(from).image());
            imageDisks.put(from, disk);
        }
        return disk;
    }

    // ---- steps

    /**
     * @param place the line of the Dockerfile that errors name: for a trigger, its FROM
     */
    private void step(BuildStage stage, Instruction each, Instruction place)
            throws DockerException, IOException, InterruptedException {
        Lexer lexer = new Lexer(each.escape(), stage::variable, budget);
        switch (each.name()) {
            case "RUN" -> {
                requireFlags(each, Set.of());
                StageWork.Command command = command(stage, each);
                Object what =
                        List.of(command.words(), command.script(), new TreeMap<>(stage.arguments));
                perform(stage, each, what, null, command);
            }
            case "COPY", "ADD" -> {
                String from = lexer.flag(each, "from");
                CopyStep copy =
                        new BuildCopy(each, lexer, sources)
                                .step(stage.config, from.isEmpty() ? null : disk(from));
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

    /** A here-document that is the whole command is a script; any other is for the shell. */
    private static StageWork.Command command(BuildStage stage, Instruction run)
            throws DockerException {
        List<HereDocument> documents = run.documents();
        if (documents.size() != 1 || !run.text().equals(documents.getFirst().marker())) {
            return new StageWork.Command(stage.config.words(run), "");
        }
        String script = documents.getFirst().content();
        return script.startsWith("#!")
                ? new StageWork.Command(stage.config.inShell(StageWork.SCRIPT), script)
                : new StageWork.Command(stage.config.inShell(script), "");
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
        StepStore.Step existing = known.get(key);
        Instant done = null;
        if (existing != null) {
            progress.text(" ---> Using cache\n");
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
