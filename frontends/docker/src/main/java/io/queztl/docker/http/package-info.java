/**
 * The HTTP server, routing and option checks of Docker's API. It does not use a library because
 * {@code attach} and {@code exec} hijack their connections.
 */
@NullMarked
package io.queztl.docker.http;

import org.jspecify.annotations.NullMarked;
