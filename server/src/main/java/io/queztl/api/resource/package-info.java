/** The services of a node for networks, volumes and images, and the records that they exchange. */
@NullMarked
package io.queztl.api.resource;

import org.jspecify.annotations.NullMarked;
