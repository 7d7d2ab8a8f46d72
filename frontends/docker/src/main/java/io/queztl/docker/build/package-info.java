/** {@code docker build}: stages, the build cache, and the temporary containers of {@code RUN}. */
@NullMarked
package io.queztl.docker.build;

import org.jspecify.annotations.NullMarked;
