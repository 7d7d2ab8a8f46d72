/** The events that only Docker's API has. */
@NullMarked
package io.queztl.docker.event;

import org.jspecify.annotations.NullMarked;
