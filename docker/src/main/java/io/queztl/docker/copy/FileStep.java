package io.queztl.docker.copy;

import java.io.IOException;

/**
 * An instruction's change to a stage's files. It is applied only if no cached step has the result.
 */
@FunctionalInterface
public interface FileStep {
    /** Makes the change. */
    void applyTo(StageFiles files) throws IOException;

    /** {@code WORKDIR}: missing folders are created, and belong to the current {@code USER}. */
    static FileStep workingFolder(String path, String user) {
        return files -> files.folder(BuildTree.names(path), Owner.ofUser(user, files.tree()));
    }
}
