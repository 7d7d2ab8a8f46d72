package io.queztl.docker.copy;

import java.io.IOException;
import java.util.List;

/**
 * An instruction's change to a stage's files. It is applied only if no cached step has the result.
 */
@FunctionalInterface
public interface FileStep {
    /** Makes the change. */
    void applyTo(StageFiles files) throws IOException;

    /** Creates a folder with a mode and an owner. */
    static FileStep folder(String path, int mode, int user, int group) {
        return files ->
                files.folder(BuildTree.names(path), Owner.ROOT).node().owned(mode, user, group);
    }

    /**
     * Copies a source into the root. Unlike with {@code COPY}, a folder keeps its mode and owner.
     */
    static FileStep mirror(CopyStep.Source source, String name) {
        BuildFile parent = BuildFile.folder(Owner.ROOT, BuildFile.Origin.IMPLIED);
        CopyStep.Source whole = new CopyStep.Source("", parent, source.keepsOwners(), null);
        return files -> {
            parent.children().put(name, source.file());
            new CopyStep(List.of(whole), "/", true, "", Chmod.NONE).applyTo(files);
        };
    }

    /** {@code WORKDIR}: missing folders are created, and belong to the current {@code USER}. */
    static FileStep workingFolder(String path, String user) {
        return files -> files.folder(BuildTree.names(path), Owner.ofUser(user, files.tree()));
    }
}
