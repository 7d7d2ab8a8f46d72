/**
 * Containers: requests are translated into calls of {@code Node}, and VMs into Docker's
 * descriptions.
 */
@NullMarked
package io.queztl.docker.container;

import org.jspecify.annotations.NullMarked;
