/** The compiler to AVX2 and AVX-512, in which a vector is a row of work-items. */
package io.queztl.gpu.compile;
