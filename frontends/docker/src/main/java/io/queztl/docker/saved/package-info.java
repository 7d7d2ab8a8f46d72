/** Containers that start from a saved state: ready snapshots, and Docker's checkpoints. */
@NullMarked
package io.queztl.docker.saved;

import org.jspecify.annotations.NullMarked;
