package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.Json;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.FileStep;
import io.queztl.docker.dockerfile.Budget;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.dockerfile.Stage;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.oci.StepStore;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Builds the image of a Dockerfile for one platform. Each instruction that changes files adds a
 * layer: the host writes those of {@code COPY}, {@code ADD} and {@code WORKDIR}, and each {@code
 * RUN} runs in a {@link BuildVm}. The result of a step is cached under a key that covers all its
 * inputs.
 *
 * <p>An image lists the steps of its last stage only. To use them, a build must not need the files
 * of the other stages. So a stage can also be planned: its instructions are evaluated, but nothing
 * is pulled, run or shown. See {@link CachedStep#plan}.
 */
final class Build {
    private final BuildJob job;
    private final BuildOptions options;
    private final @Nullable Platform platform;
    private final BaseImages images;
    private final StageWork work;
    private final BuildProgress progress;
    private final BuildArguments arguments;
    private final ImportedSteps imported;
    private final Pass building = new Pass(false);
    private final Pass planning = new Pass(true);
    private final List<CachedStep> allSteps = new ArrayList<>();

    private List<Stage> stages = List.of();
    private int steps;
    private @Nullable Instant epoch;

    /** Whether the host's cache is used. */
    private boolean local = true;

    /**
     * Whether imported steps are found by their plans, and stages built only when they are needed.
     */
    private boolean lazy;

    /**
     * @param platform null if the client has named none
     */
    Build(
            BuildJob job,
            BuildOptions options,
            @Nullable Platform platform,
            BaseImages images,
            StageWork work,
            BuildProgress progress) {
        this.job = job;
        this.options = options;
        this.platform = platform;
        this.images = images;
        this.work = work;
        this.progress = progress;
        arguments =
                new BuildArguments(
                        options.arguments(), Objects.requireNonNullElse(platform, Platform.NATIVE));
        imported = new ImportedSteps(job, progress);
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

    /** Builds the target stage and the stages that it uses. */
    BuiltImage run(List<Instruction> file)
            throws DockerException, IOException, InterruptedException {
        stages = Stage.split(file);
        steps = file.size() + (options.labels().isEmpty() ? 0 : 1);
        importCaches();
        for (int i = 0; i < (stages.isEmpty() ? file.size() : stages.getFirst().start()); i++) {
            declare(file.get(i), i + 1);
        }
        epoch = arguments.epoch();
        Stage target = target();
        if (!lazy) {
            for (Stage each :
                    target.withDependencies(
                            stages, building.global(target.from()), options.names()::isReplaced)) {
                building.stage(each);
            }
        }
        BuildStage stage = building.stage(target);
        stages.stream()
                .filter(each -> !building.done.containsKey(each.number()))
                .forEach(arguments::skip);
        if (!options.labels().isEmpty()) {
            String labels = Json.write(new TreeMap<>(options.labels()));
            Instruction each = new Instruction("LABEL", Map.of(), labels, List.of(), 0, '\\');
            progress.step(steps, steps, each.toString());
            stage.config.label(options.labels());
            building.apply(stage, each, StepAction.none(labels));
        }
        if (!arguments.unused().isEmpty()) {
            progress.warning(
                    "One or more build-args [%s] were not consumed"
                            .formatted(String.join(" ", arguments.unused())));
        }
        stage.config.checkSize();
        return new StageImage(job, stage, epoch)
                .make(
                        Objects.requireNonNullElse(platform, stage.platform),
                        options.layers(),
                        allSteps);
    }

    private void importCaches() throws IOException {
        CacheOptions cache = options.cache();
        if (!cache.imports().isEmpty()
                && stages.stream().map(Stage::name).anyMatch(cache.cached())) {
            imported.load(cache, Objects.requireNonNullElse(platform, Platform.NATIVE));
            local = !cache.classic() || !imported.isEmpty();
            lazy =
                    !imported.isEmpty()
                            && !cache.allStages()
                            && stages.stream().map(Stage::name).allMatch(cache.cached());
        }
    }

    /** An instruction before the first stage. */
    private void declare(Instruction each, int step) throws DockerException, IOException {
        progress.step(step, steps, each.toString());
        try {
            if (!each.name().equals("ARG")) {
                throw new DockerfileException("no build stage in current context");
            }
            arguments.declare(each, building.global(each), arguments.global());
        } catch (DockerfileException e) {
            throw failed(each, e);
        }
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

    private @Nullable Stage earlier(Stage user, String name) {
        return options.names().isReplaced(name) ? null : user.earlier(stages, name);
    }

    /** The evaluation of stages: either they are built, or they are planned. */
    private final class Pass {
        private final boolean plans;
        private final Budget budget = new Budget();

        /** The finished stages, by number. */
        private final Map<Integer, BuildStage> done = new HashMap<>();

        Pass(boolean plans) {
            this.plans = plans;
        }

        Lexer global(Instruction each) {
            return new Lexer(each.escape(), arguments.global()::get, budget);
        }

        private void announce(int step, Instruction each) throws IOException {
            if (!plans) {
                progress.step(step, steps, each.toString());
            }
        }

        /** Evaluates a stage, unless that has been done. */
        BuildStage stage(Stage source) throws DockerException, IOException, InterruptedException {
            BuildStage stage =
                    building.done.getOrDefault(source.number(), done.get(source.number()));
            if (stage != null) {
                return stage;
            }
            int step = source.start() + 1;
            Instruction current = source.from();
            try {
                stage = begin(source);
                List<Instruction> triggers = stage.config.triggers();
                if (!triggers.isEmpty() && !plans) {
                    progress.remark("# Executing %d build triggers".formatted(triggers.size()));
                }
                for (Instruction trigger : triggers) {
                    step(source, stage, trigger, step);
                }
                for (Instruction each : source.body()) {
                    current = each;
                    announce(++step, each);
                    step(source, stage, each, step);
                }
            } catch (DockerfileException e) {
                throw failed(current, e);
            }
            done.put(source.number(), stage);
            return stage;
        }

        private BuildStage begin(Stage source)
                throws DockerException, IOException, InterruptedException {
            Instruction from = source.from();
            Lexer lexer = global(from);
            String image = lexer.word(from.words().getFirst());
            BuildStage earlier = earlier(source, image) instanceof Stage used ? stage(used) : null;
            announce(source.start() + 1, from);
            requireFlags(from, Set.of("platform"));
            if (image.isEmpty()) {
                throw new DockerfileException("the base name should not be blank");
            }
            String flag = lexer.flag(from, "platform");
            Platform wanted = flag.isEmpty() ? platform : Platform.parse(flag);
            BuildContext folder = options.names().folders().get(image);
            BuildStage stage;
            if (earlier != null) {
                earlier.config.checkSize();
                stage = new BuildStage(earlier);
            } else if (folder != null || image.equals("scratch")) {
                stage =
                        new BuildStage(
                                "scratch",
                                BaseImages.Base.SCRATCH,
                                Objects.requireNonNullElse(wanted, Platform.NATIVE));
            } else {
                BaseImages.Base base =
                        plans ? images.describe(image, wanted) : images.get(image, wanted);
                stage = new BuildStage(image, base, Platform.of(base.document()));
            }
            if (!plans && earlier == null) {
                progress.detail(
                        stage.base.equals("scratch") ? "" : Digest.shown(stage.image().id()));
            }
            stage.cached = options.cache().cached().test(source.name());
            if (folder != null) {
                CopyStep.Source files = new BuildSources.Origin(folder, false).find("").getFirst();
                apply(stage, from, StepAction.of(StepMounts.copy(files, "/")));
            }
            return stage;
        }

        private void step(Stage source, BuildStage stage, Instruction each, int number)
                throws DockerException, IOException, InterruptedException {
            // The other stages and images that it reads are not opened at first.
            Map<String, String> others = new LinkedHashMap<>();
            StepAction action =
                    read(
                            stage,
                            each,
                            from -> {
                                if (ofClient(from) instanceof BuildSources.Origin files) {
                                    return files;
                                }
                                others.put(from, planOf(source, from));
                                return BuildSources.Origin.UNOPENED;
                            });
            if (others.isEmpty()) {
                apply(stage, each, action);
                return;
            }
            String plan =
                    CachedStep.digest(
                            stage.plan,
                            action.text(each, epoch),
                            each.source(),
                            Json.write(others));
            if (plans) {
                stage.plan = plan;
            } else if (lazy && imported.withPlan(plan, stage.chain()) instanceof CachedStep step) {
                adopt(stage, each, step);
            } else {
                int before = done.size();
                StepAction real = read(stage, each, from -> origin(source, from));
                if (done.size() > before) {
                    announce(number, each); // other stages have been shown meanwhile
                }
                perform(stage, each, real, plan);
            }
        }

        /**
         * Evaluates an instruction. One that has sources changes nothing, so it can be read again.
         */
        private StepAction read(BuildStage stage, Instruction each, StepMounts.Origins origins)
                throws DockerException, IOException, InterruptedException {
            Lexer lexer = new Lexer(each.escape(), stage::variable, budget);
            return switch (each.name()) {
                case "RUN" -> {
                    StageWork.Command command =
                            new BuildRun(each, lexer, progress).command(stage.config, origins);
                    yield new StepAction(command.key(stage.arguments), null, command);
                }
                case "COPY", "ADD" ->
                        StepAction.of(
                                new BuildCopy(each, lexer, job.sources())
                                        .step(
                                                stage.config,
                                                origins.named(lexer.flag(each, "from"))));
                case "WORKDIR" -> {
                    String path = stage.config.apply(each, lexer).toString();
                    yield new StepAction(
                            path, FileStep.workingFolder(path, stage.config.text("User")), null);
                }
                case "ARG" -> StepAction.none(arguments.declare(each, lexer, stage.arguments));
                default -> StepAction.none(stage.config.apply(each, lexer));
            };
        }

        /** Does a step that reads no other stage or image. */
        void apply(BuildStage stage, Instruction each, StepAction action)
                throws DockerException, IOException, InterruptedException {
            String plan = CachedStep.digest(stage.plan, action.text(each, epoch));
            if (plans) {
                stage.plan = plan;
            } else {
                perform(stage, each, action, plan);
            }
        }
    }

    // ---- what --from names

    /** The context, or a folder of {@code --build-context}; null for any other name. */
    private BuildSources.@Nullable Origin ofClient(String from) {
        if (from.isEmpty()) {
            return job.sources().context();
        }
        BuildContext folder = options.names().folders().get(from);
        return folder == null ? null : new BuildSources.Origin(folder, false);
    }

    /** As in BuildKit, an image is taken for the platform of the build. */
    private String planOf(Stage user, String from)
            throws DockerException, IOException, InterruptedException {
        if (earlier(user, from) instanceof Stage used) {
            return planning.stage(used).plan;
        }
        if (from.matches("[0-9]{1,3}")) {
            throw new DockerfileException("--from=%s names no earlier stage".formatted(from));
        }
        return (lazy ? images.describe(from, platform) : images.get(from, platform)).id();
    }

    private BuildSources.Origin origin(Stage user, String from)
            throws DockerException, IOException, InterruptedException {
        if (ofClient(from) instanceof BuildSources.Origin files) {
            return files;
        }
        List<Layer> layers =
                earlier(user, from) instanceof Stage used
                        ? building.stage(used).layers
                        : images.get(from, platform).layers();
        return job.sources().ofDisk(job.disk(layers));
    }

    // ---- the cache

    /** Takes a step's result from a cache, or runs the step. */
    private void perform(BuildStage stage, Instruction each, StepAction action, String plan)
            throws DockerException, IOException, InterruptedException {
        String key = CachedStep.digest(stage.key, action.text(each, epoch));
        String below = stage.chain();
        StepStore.Step result = stage.cached && local ? job.cache().find(key, below) : null;
        if (result != null) {
            progress.cached();
        } else if (stage.cached && imported.withKey(key, below) instanceof CachedStep step) {
            adopt(stage, each, new CachedStep(key, plan, below, step.created(), step.layer()));
            return;
        } else {
            Layer layer = work.perform(stage, action, epoch);
            result = new StepStore.Step(Instant.now(), layer);
            job.cache().keep(key, below, result);
        }
        add(stage, each, new CachedStep(key, plan, below, result.created(), result.layer()));
    }

    private void adopt(BuildStage stage, Instruction each, CachedStep step) throws IOException {
        progress.cached();
        job.cache()
                .keep(step.key(), step.below(), new StepStore.Step(step.created(), step.layer()));
        add(stage, each, step);
    }

    private void add(BuildStage stage, Instruction each, CachedStep step) {
        stage.add(each, step);
        allSteps.add(step);
    }
}
