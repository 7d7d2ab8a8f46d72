package io.queztl.docker.build;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.HereDocument;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.dockerfile.RunMount;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StageConfig;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/** Reads a {@code RUN}: its flags and its command. */
record BuildRun(Instruction instruction, Lexer lexer, BuildProgress progress) {
    private static final Set<String> FLAGS = Set.of("mount", "network");

    /** A here-document that is the whole command is a script; any other is for the shell. */
    StageWork.Command command(StageConfig config, StepMounts.Origins origins)
            throws DockerException, IOException, InterruptedException {
        Build.requireFlags(instruction, FLAGS);
        boolean offline = isOffline();
        StepMounts mounts = StepMounts.of(RunMount.of(instruction, lexer), config, origins);
        List<HereDocument> documents = instruction.documents();
        if (documents.size() != 1 || !instruction.text().equals(documents.getFirst().marker())) {
            return new StageWork.Command(config.words(instruction), "", mounts, offline);
        }
        String script = documents.getFirst().content();
        return script.startsWith("#!")
                ? new StageWork.Command(config.inShell(StageWork.SCRIPT), script, mounts, offline)
                : new StageWork.Command(config.inShell(script), "", mounts, offline);
    }

    private boolean isOffline() throws IOException {
        String network = lexer.flag(instruction, "network");
        if (!network.matches("|default|none|host")) {
            throw new DockerfileException(
                    "--network takes default, none or host, not '%s'"
                            .formatted(DockerfileException.shown(network)));
        }
        if (network.equals("host")) {
            warn("--network=host is not applied: each RUN is a VM with a network of its own");
        }
        return network.equals("none");
    }

    private void warn(String text) throws IOException {
        progress.warning("line %d: %s.".formatted(instruction.line(), text));
    }
}
