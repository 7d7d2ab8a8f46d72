/** Translates SPIR-V and OpenCL's built-in functions to the intermediate form. */
package io.queztl.gpu.lower;
