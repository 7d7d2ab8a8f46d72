/** Images as Docker's clients see them: names, pulls, pushes, archives and configurations. */
@NullMarked
package io.queztl.docker.image;

import org.jspecify.annotations.NullMarked;
