/** Passes over the intermediate form that prepare it for the compiler. */
package io.queztl.gpu.optimize;
