/** Linux kernels that are built here for guests, or brought by the user. */
@NullMarked
package io.queztl.guests.kernel;

import org.jspecify.annotations.NullMarked;
