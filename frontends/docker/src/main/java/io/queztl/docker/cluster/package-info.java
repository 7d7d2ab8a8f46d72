/** How an engine reaches the containers that have migrated from its node to another. */
@NullMarked
package io.queztl.docker.cluster;

import org.jspecify.annotations.NullMarked;
