/** Built-in replacements for Testcontainers' helper containers. */
@NullMarked
package io.queztl.docker.testcontainers;

import org.jspecify.annotations.NullMarked;
