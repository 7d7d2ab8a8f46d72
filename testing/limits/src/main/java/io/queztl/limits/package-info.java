/** Ends tests that hang, with their processes. JUnit finds {@link TimeLimit} on the class path. */
@NullMarked
package io.queztl.limits;

import org.jspecify.annotations.NullMarked;
