/**
 * Native mode: long stretches of a guest's user code run unchanged in sandboxed child processes.
 * See {@code docs/inside/native-mode.md}; start reading at {@link
 * io.queztl.emulator.nativemode.NativeCpu}.
 */
package io.queztl.emulator.nativemode;
