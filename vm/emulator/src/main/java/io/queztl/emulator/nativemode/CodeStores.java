package io.queztl.emulator.nativemode;

/**
 * Guesses whether a store to executable code is a single patch, or the first of many. A patch is
 * cheapest in the interpreter, and many stores are cheapest once the page is writable. A wrong
 * guess costs only time.
 */
final class CodeStores {
    /** A store continues the previous one if its address and its instruction are this close. */
    private static final int NEAR_DATA = 32, NEAR_CODE = 256;

    /** How often an instruction that has begun many stores is assumed to do so again. */
    private static final int GUESSES = 16;

    private static final int SLOTS = 64;

    private final long[] beginners = new long[SLOTS];
    private final int[] guessesLeft = new int[SLOTS];
    private long lastRip;
    private long lastAddress;

    /** Notes a store by the instruction at {@code rip}, and says whether it seems to be a patch. */
    boolean isSingle(long rip, long address) {
        if (beginners[slot(rip)] == rip && guessesLeft[slot(rip)] > 0) {
            guessesLeft[slot(rip)]--;
            return false;
        }
        boolean continues =
                Math.abs(address - lastAddress) <= NEAR_DATA && Math.abs(rip - lastRip) < NEAR_CODE;
        if (continues && rip != lastRip) {
            beginners[slot(lastRip)] = lastRip;
            guessesLeft[slot(lastRip)] = GUESSES;
        }
        lastRip = rip;
        lastAddress = address;
        return !continues;
    }

    private static int slot(long rip) {
        return (int) (rip ^ rip >>> 6) & SLOTS - 1;
    }
}
