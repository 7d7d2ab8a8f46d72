package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.Json;
import io.queztl.docker.copy.Chmod;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.RunMount;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StageConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The mounts of a {@code RUN}, with their paths and files resolved.
 *
 * @param all each before those that are mounted inside it
 */
record StepMounts(List<Mount> all) {
    /** Finds the files of a stage, an image or a context by the value of {@code from}. */
    @FunctionalInterface
    interface Origins {
        BuildSources.Origin named(String from)
                throws DockerException, IOException, InterruptedException;
    }

    /**
     * @param place among the flags of the instruction
     * @param target absolute; empty for a secret that is only a variable
     * @param files what a bind shows, or a new cache begins with; null if there is nothing
     * @param digest of the files; empty without any
     */
    record Mount(
            RunMount flag,
            int place,
            String target,
            CopyStep.@Nullable Source files,
            String digest) {
        boolean is(RunMount.Type type) {
            return flag.type() == type;
        }

        /** Mounts with the same key share a cache. */
        String cacheKey() {
            String id = flag.options().getOrDefault("id", target);
            Object parts = List.of(id, digest, flag.mode(), flag.owner("uid"), flag.owner("gid"));
            return Digest.of(Json.write(parts).getBytes(StandardCharsets.UTF_8))
                    .replace("sha256:", "");
        }
    }

    static StepMounts of(List<RunMount> flags, StageConfig config, Origins origins)
            throws DockerException, IOException, InterruptedException {
        List<Mount> all = new ArrayList<>();
        int agents = 0;
        for (RunMount flag : flags) {
            String target = flag.target().isEmpty() ? "" : config.inside(flag.target());
            if (flag.type() == RunMount.Type.SSH) {
                target = target.isEmpty() ? "/run/buildkit/ssh_agent." + agents : target;
                agents++;
            }
            if (target.matches("/|/dev|/proc|/sys")) {
                throw new DockerfileException(
                        "--mount: cannot mount over %s; choose another target, or set WORKDIR first"
                                .formatted(target));
            }
            boolean hasFiles = flag.type() == RunMount.Type.BIND || !flag.text("from").isEmpty();
            CopyStep.Source files = hasFiles ? files(flag, origins) : null;
            all.add(
                    new Mount(
                            flag,
                            all.size(),
                            target,
                            files,
                            files == null ? "" : copy(files, "/").key()));
        }
        all.sort(Comparator.comparing(Mount::target));
        return new StepMounts(all);
    }

    private static CopyStep.Source files(RunMount flag, Origins origins)
            throws DockerException, IOException, InterruptedException {
        BuildSources.Origin origin = origins.named(flag.text("from"));
        List<CopyStep.Source> found = origin.find(flag.text("source"));
        if (found.size() != 1) {
            throw new DockerfileException(
                    "--mount: the source '%s' is not one file or folder of %s"
                            .formatted(
                                    DockerfileException.shown(flag.text("source")),
                                    flag.text("from").isEmpty()
                                            ? "the build context, or .dockerignore excludes it"
                                            : "'" + flag.text("from") + "'"));
        }
        return found.getFirst();
    }

    /** The step that puts the files of a mount at a path. */
    static CopyStep copy(CopyStep.Source files, String path) {
        return new CopyStep(List.of(files), path, false, "", Chmod.NONE);
    }

    /** What decides the step's result. As in BuildKit, caches' and secrets' contents do not. */
    List<Object> key() {
        return all.stream()
                .<Object>map(
                        each -> List.of(each.flag.type().name(), each.flag.options(), each.digest))
                .toList();
    }
}
