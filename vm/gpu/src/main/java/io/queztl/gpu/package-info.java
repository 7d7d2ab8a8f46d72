/** The simulator: it loads SPIR-V programs and runs their kernels on host threads. */
package io.queztl.gpu;
