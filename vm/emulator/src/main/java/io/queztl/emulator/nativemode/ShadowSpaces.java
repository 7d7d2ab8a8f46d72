package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import org.jspecify.annotations.Nullable;

/**
 * The sandbox of a vCPU, with a {@link ShadowSpace} for each address space that has run natively of
 * late. It applies the guest's TLB flushes to them by PCID (SDM volume 3, 4.10.4).
 */
final class ShadowSpaces implements AutoCloseable {
    final Sandbox sandbox;

    private final Cpu c;
    private final GuestTables guest;
    private final SensitiveInstructions sensitive;
    private final ShadowSpace[] spaces = new ShadowSpace[Sandbox.PROCESSES];
    private int count;
    private long uses;
    private int generation;

    /** The space of the vCPU's CR3, if that has been looked up. */
    private @Nullable ShadowSpace current;

    /**
     * Starts the sandbox, and tests it.
     *
     * @throws SandboxException if the host does not allow native mode
     */
    ShadowSpaces(Cpu c, GuestTables guest, int ram) {
        this.c = c;
        this.guest = guest;
        sandbox = new Sandbox(ram);
        try {
            SandboxProcess first = sandbox.fork();
            sensitive = new SensitiveInstructions(c, !HostCosts.selfTest(sandbox.stub, first));
            add(first);
        } catch (RuntimeException e) {
            sandbox.close();
            throw e;
        }
    }

    private ShadowSpace add(SandboxProcess process) {
        spaces[count] = new ShadowSpace(c, process, guest, sensitive);
        return spaces[count++];
    }

    /** Returns the space of the vCPU's CR3. */
    ShadowSpace current() {
        int now = c.shared.memory.secondStage().generation();
        if (now != generation) {
            generation = now;
            for (int n = 0; n < count; n++) {
                spaces[n].clear();
            }
        }
        long root = c.cr3 & GuestTables.ADDRESS;
        ShadowSpace s = current;
        if (s == null || s.root != root) {
            s = obtain(root);
            current = s;
        }
        s.stale |= s.context != c.mem.pcid();
        s.context = c.mem.pcid();
        s.lastUse = ++uses;
        return s;
    }

    private ShadowSpace obtain(long root) {
        ShadowSpace oldest = spaces[0];
        for (int n = 0; n < count; n++) {
            ShadowSpace s = spaces[n];
            if (s.root == root) {
                return s;
            }
            oldest = s.lastUse < oldest.lastUse ? s : oldest;
        }
        ShadowSpace s =
                oldest.root != ShadowSpace.UNUSED && count < spaces.length
                        ? add(sandbox.fork())
                        : oldest;
        s.clear();
        s.root = root;
        return s;
    }

    /** Frees the space of a process that has exited. */
    void release(long root) {
        for (int n = 0; n < count; n++) {
            if (spaces[n].root == root) {
                spaces[n].root = ShadowSpace.UNUSED;
                spaces[n].lastUse = 0;
                spaces[n].stale = true;
            }
        }
    }

    /** Flushes all spaces. */
    void flush() {
        for (int n = 0; n < count; n++) {
            spaces[n].stale = true;
        }
    }

    /** Flushes the spaces that have a PCID, except the one with a given root. */
    void flush(int pcid, long keptRoot) {
        for (int n = 0; n < count; n++) {
            ShadowSpace s = spaces[n];
            s.stale |= s.context == pcid && s.root != keptRoot;
        }
    }

    void flushPage(int pcid, long linear) {
        for (int n = 0; n < count; n++) {
            if (spaces[n].context == pcid) {
                spaces[n].flushPage(linear);
            }
        }
    }

    void flushWrites(long physical) {
        for (int n = 0; n < count; n++) {
            spaces[n].flushWrites(physical);
        }
    }

    void losePage(long page) {
        for (int n = 0; n < count; n++) {
            if (spaces[n].held instanceof HeldPages held) {
                held.lose(page);
            }
        }
    }

    void loseAllPages() {
        for (int n = 0; n < count; n++) {
            if (spaces[n].held instanceof HeldPages held) {
                held.loseAll();
            }
        }
    }

    @Override
    public void close() {
        sandbox.close();
    }
}
