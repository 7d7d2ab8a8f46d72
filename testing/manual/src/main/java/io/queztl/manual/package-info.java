/** Generates the pages of {@code docs/reference} that follow from the code. */
@NullMarked
package io.queztl.manual;

import org.jspecify.annotations.NullMarked;
