/**
 * Guest code as machine code of the host, where the host is an x86-64 CPU itself. See {@code
 * docs/inside/machine-code.md}.
 */
@org.jspecify.annotations.NullMarked
package io.queztl.emulator.machinecode;
