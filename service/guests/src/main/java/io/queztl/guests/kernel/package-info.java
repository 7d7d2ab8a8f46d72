/** Guest kernels that are built on this host or imported by the user. */
@NullMarked
package io.queztl.guests.kernel;

import org.jspecify.annotations.NullMarked;
