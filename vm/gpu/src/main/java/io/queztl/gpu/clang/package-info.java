/** Compiles a guest's OpenCL C with the host's clang, in a confined process. */
package io.queztl.gpu.clang;
