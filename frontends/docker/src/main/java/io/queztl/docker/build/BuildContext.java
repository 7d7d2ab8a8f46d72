package io.queztl.docker.build;

import io.queztl.docker.copy.BuildTree;
import java.io.IOException;

/** Files that instructions can copy: a folder of the client, a stage or an image. */
@FunctionalInterface
public interface BuildContext {
    /** A tree that has at least the files that a path with wildcards names. */
    BuildTree tree(String pattern) throws IOException;
}
