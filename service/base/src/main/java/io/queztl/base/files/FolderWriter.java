package io.queztl.base.files;

import java.io.IOException;
import java.nio.file.Path;

/** Writes the files of a store's new entry. */
@FunctionalInterface
public interface FolderWriter {
    /** Fills an empty folder, which is moved afterwards. */
    void write(Path folder) throws IOException;
}
