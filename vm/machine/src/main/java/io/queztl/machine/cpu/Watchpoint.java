package io.queztl.machine.cpu;

/**
 * Data that a debugger watches.
 *
 * @param address guest-linear, of the first byte
 * @param bytes how many, at least one
 * @param reads whether reading them stops the guest
 * @param writes whether writing them does
 */
public record Watchpoint(long address, int bytes, boolean reads, boolean writes) {
    /** Whether an access of {@code size} bytes at {@code linear} is one to stop after. */
    public boolean covers(long linear, int size, boolean write) {
        return (write ? writes : reads)
                && (linear - address >= 0 && linear - address < bytes
                        || address - linear >= 0 && address - linear < size);
    }
}
