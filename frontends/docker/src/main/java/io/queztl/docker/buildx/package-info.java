/**
 * Lets Docker's buildx plugin and Compose use the engine's builder. It answers those calls of
 * BuildKit's API by which they have a Dockerfile built, and fetches files, secrets and logins from
 * them. BuildKit's graphs of operations (LLB) and its frontends are not implemented.
 *
 * <p>Fields of messages are named by their numbers in BuildKit's {@code control.proto} and {@code
 * gateway.proto}, and in fsutil's {@code wire.proto} and {@code stat.proto}.
 */
@NullMarked
package io.queztl.docker.buildx;

import org.jspecify.annotations.NullMarked;
