/** The files of containers: {@code docker cp}, {@code export}, {@code diff} and {@code commit}. */
@NullMarked
package io.queztl.docker.archive;

import org.jspecify.annotations.NullMarked;
