package io.queztl.docker.build;

import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Glob;
import io.queztl.docker.dockerfile.HereDocument;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StageConfig;
import io.queztl.guests.oci.BuildDisks;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Reads a {@code COPY} or an {@code ADD}: its flags, its sources and its target. */
record BuildCopy(Instruction instruction, Lexer lexer, BuildSources sources) {
    private static final Set<String> FLAGS = Set.of("from", "chown", "chmod");

    /**
     * The step that the instruction describes.
     *
     * @param from the disk that {@code --from} names; null for the context
     */
    CopyStep step(StageConfig config, BuildDisks.@Nullable Disk from)
            throws DockerException, IOException {
        Build.requireFlags(instruction, FLAGS);
        List<String> words = new ArrayList<>(instruction.words());
        if (words.size() < 2) {
            throw new DockerfileException("at least two arguments are required");
        }
        String target = lexer.word(words.removeLast());
        List<HereDocument> documents = new ArrayList<>(instruction.documents());
        List<CopyStep.Source> all = new ArrayList<>();
        for (String word : words) {
            if (!documents.isEmpty() && word.equals(documents.getFirst().marker())) {
                HereDocument document = documents.removeFirst();
                all.add(BuildSources.ofText(document.name(), lexer.document(document)));
            } else {
                all.addAll(find(lexer.word(word), from));
            }
        }
        if (all.isEmpty()) {
            throw missing(String.join(" ", words), from);
        }
        String mode = lexer.flag(instruction, "chmod");
        if (!mode.matches("|0*[0-7]{1,4}")) {
            throw new DockerfileException(
                    "--chmod takes an octal number, not '%s'"
                            .formatted(DockerfileException.shown(mode)));
        }
        return new CopyStep(
                all,
                config.inside(target),
                target.matches("(?s)(.*/)?\\.{0,2}") || all.size() > 1,
                lexer.flag(instruction, "chown"),
                mode.isEmpty() ? -1 : Integer.parseInt(mode, 8));
    }

    private List<CopyStep.Source> find(String path, BuildDisks.@Nullable Disk from)
            throws DockerException, IOException {
        boolean add = instruction.name().equals("ADD");
        if (add && from == null && BuildSources.isRemote(path)) {
            return List.of(sources.ofWeb(path));
        }
        List<CopyStep.Source> found =
                from == null ? sources.ofContext(path, add) : sources.ofDisk(from, path);
        // A wildcard may match nothing as long as another source exists.
        if (found.isEmpty() && !Glob.isPattern(path)) {
            throw missing(path, from);
        }
        return found;
    }

    private DockerfileException missing(String path, BuildDisks.@Nullable Disk from) {
        String shown = DockerfileException.shown(path);
        return new DockerfileException(
                from == null
                        ? "file not found in build context or excluded by .dockerignore: stat %s: file does not exist"
                                .formatted(shown)
                        : "stat %s: file does not exist in '%s'"
                                .formatted(shown, lexer.flag(instruction, "from")));
    }
}
