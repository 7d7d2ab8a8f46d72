/** Streams to and from containers: logs, attach, exec and statistics. */
@NullMarked
package io.queztl.docker.stream;

import org.jspecify.annotations.NullMarked;
