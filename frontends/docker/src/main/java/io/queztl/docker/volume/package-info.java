/** Volumes as Docker's clients see them. */
@NullMarked
package io.queztl.docker.volume;

import org.jspecify.annotations.NullMarked;
