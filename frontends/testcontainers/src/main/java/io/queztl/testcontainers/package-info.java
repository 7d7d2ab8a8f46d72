/** Has Testcontainers use Queztl's engine for Docker's clients. */
@NullMarked
package io.queztl.testcontainers;

import org.jspecify.annotations.NullMarked;
