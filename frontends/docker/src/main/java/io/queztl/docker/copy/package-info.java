/**
 * What {@code COPY}, {@code ADD} and {@code WORKDIR} do to the files of a build stage, worked out
 * on the host. The context, archives and disks are all trees of {@link
 * io.queztl.docker.copy.BuildFile}; no path in them ever becomes a path of the host. Names and
 * paths have one character per byte, as in {@link io.queztl.images.tree.FileNode}.
 */
package io.queztl.docker.copy;
