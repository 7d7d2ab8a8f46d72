/**
 * gRPC in either role on a connection that HTTP/1.1 has handed over, with protocol buffers by their
 * field numbers. It wraps the gRPC and Netty of the {@code ratis} jar, which are loaded with the
 * first connection. All calls block, and are meant for virtual threads.
 */
@NullMarked
package io.queztl.docker.grpc;

import org.jspecify.annotations.NullMarked;
