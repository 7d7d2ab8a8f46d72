package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.docker.copy.Chmod;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.Selection;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Glob;
import io.queztl.docker.dockerfile.HereDocument;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StageConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Reads a {@code COPY} or an {@code ADD}: its flags, its sources and its target. */
record BuildCopy(Instruction instruction, Lexer lexer, BuildSources sources) {
    /** {@code --link} only lets BuildKit reuse a layer, so it needs no code. */
    private static final Set<String> COPY_FLAGS =
            Set.of("from", "chown", "chmod", "link", "exclude", "parents");

    private static final Set<String> ADD_FLAGS =
            Set.of("from", "chown", "chmod", "link", "exclude", "checksum");

    /**
     * The step that the instruction describes.
     *
     * @param from what {@code --from} names, or else the context
     */
    CopyStep step(StageConfig config, BuildSources.Origin from)
            throws DockerException, IOException {
        Build.requireFlags(instruction, isAdd() ? ADD_FLAGS : COPY_FLAGS);
        isSet("link"); // refuses an invalid value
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
            throw missing(String.join(" ", words));
        }
        return new CopyStep(
                withoutExcluded(all),
                config.inside(target),
                target.matches("(?s)(.*/)?\\.{0,2}") || all.size() > 1,
                lexer.flag(instruction, "chown"),
                new Chmod(lexer.flag(instruction, "chmod")));
    }

    private boolean isAdd() {
        return instruction.name().equals("ADD");
    }

    private boolean isSet(String flag) {
        String value = lexer.flag(instruction, flag);
        if (!value.matches("(?i)|true|false")) {
            throw new DockerfileException(
                    "--%s takes true or false, not '%s'"
                            .formatted(flag, DockerfileException.shown(value)));
        }
        return value.equalsIgnoreCase("true");
    }

    private List<CopyStep.Source> withoutExcluded(List<CopyStep.Source> all) throws IOException {
        List<String> patterns = instruction.values("exclude").stream().map(lexer::word).toList();
        List<CopyStep.Source> kept = new ArrayList<>();
        for (CopyStep.Source each : all) {
            CopyStep.Source rest = patterns.isEmpty() ? each : Selection.without(each, patterns);
            if (rest != null) {
                kept.add(rest);
            }
        }
        return kept;
    }

    private List<CopyStep.Source> find(String path, BuildSources.Origin from)
            throws DockerException, IOException {
        boolean add = isAdd() && !from.disk();
        boolean remote = add && BuildSources.isRemote(path);
        String checksum = lexer.flag(instruction, "checksum");
        if (!checksum.isEmpty() && !(remote && Digest.isOne(checksum))) {
            throw new DockerfileException(
                    "--checksum takes sha256:DIGEST, and applies only to a URL");
        }
        if (remote) {
            return List.of(sources.ofWeb(path, checksum));
        }
        List<CopyStep.Source> found =
                isSet("parents") ? from.findWithParents(path) : from.find(path);
        // A wildcard may match nothing as long as another source exists.
        if (found.isEmpty() && !Glob.isPattern(path)) {
            throw missing(path);
        }
        return add ? found.stream().map(sources::unpacking).toList() : found;
    }

    private DockerfileException missing(String path) {
        String from = lexer.flag(instruction, "from");
        String shown = DockerfileException.shown(path);
        return new DockerfileException(
                from.isEmpty()
                        ? "file not found in build context or excluded by .dockerignore: stat %s: file does not exist"
                                .formatted(shown)
                        : "stat %s: file does not exist in '%s'".formatted(shown, from));
    }
}
