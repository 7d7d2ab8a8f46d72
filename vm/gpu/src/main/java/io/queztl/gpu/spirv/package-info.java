/** A checking reader of SPIR-V. */
package io.queztl.gpu.spirv;
