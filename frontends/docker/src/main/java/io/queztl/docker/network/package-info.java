/** Networks as Docker's clients see them. */
@NullMarked
package io.queztl.docker.network;

import org.jspecify.annotations.NullMarked;
