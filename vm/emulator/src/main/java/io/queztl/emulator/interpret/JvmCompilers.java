package io.queztl.emulator.interpret;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.jvm.HotSpot;
import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Which of HotSpot's compilers work while hot code of the guest is machine code of the host. What
 * the JVM itself runs then is not much at first, and C2 would take more CPU time for it than the
 * rest of a start. So C1 is alone until the guest has come as far as a boot's end. From then on
 * each method that is hot gets its code of C2, but for {@link BlockLoop}, for which C2 takes
 * longest: that one waits until the interpreter has had a lot to do, as it has with 16-bit
 * programs.
 */
public final class JvmCompilers {
    /** A boot interprets up to 4.2 million instructions. */
    private static final long BOOT = 4_700_000;

    /**
     * A few seconds of instructions in any execution mode; beyond that, C2 is enabled even if the
     * interpreter had little to do.
     */
    private static final long SECONDS = 2_000_000_000;

    /**
     * Interrupts and page faults, or accesses to devices, each of which runs Java code. With stored
     * translations a busy guest interprets little, but has so many within a second or two; a boot
     * has fewer.
     */
    private static final long EVENTS = 8_000;

    private static final int PAGE_FAULT = 14;

    /** On such a host, the compilers take their time from the vCPUs. */
    private static final int FEW_CPUS = 4;

    /** Interpreted instructions of one vCPU from which on C2 pays for the interpreter's loop. */
    private static final long MANY = 30_000_000;

    private static final Method LOOP = loop();

    /** Once in a JVM: another VM would take C2's code from one that needs it. */
    private static final AtomicBoolean STARTED = new AtomicBoolean();

    private static volatile boolean alone;
    private static volatile boolean quick;
    private static boolean lifted; // guarded by the class

    private JvmCompilers() {}

    private static Method loop() {
        try {
            return BlockLoop.class.getDeclaredMethod("run", Cpu.class, Block.class);
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The run that profiles are kept of for later ones, which C2 would then lack. */
    private static boolean isRecorded() {
        return System.getProperty("queztl.training") != null;
    }

    /** C1 is to be alone from now on: to be called as soon as a process is to have a VM. */
    public static synchronized void begin() {
        alone = !isRecorded();
    }

    /** Gives {@link #begin} its effect. This takes some 40 ms, so another thread should do it. */
    public static synchronized void applyLimit() {
        if (alone && !lifted) {
            HotSpot.limit(HotSpot.COUNTING);
            spareVcpus();
        }
    }

    /** Has C2 take less time on a host where that comes from the vCPUs. */
    private static void spareVcpus() {
        if (Runtime.getRuntime().availableProcessors() <= FEW_CPUS) {
            HotSpot.optimizeLater();
        }
    }

    /** Lets C2 work early, until {@link #endEagerness}: nobody waits for the guest. */
    public static void compileEagerly() {
        all();
        HotSpot.optimizeAsUsual();
        HotSpot.optimizeSooner(true);
    }

    /** Undoes {@link #compileEagerly}. */
    public static void endEagerness() {
        HotSpot.optimizeSooner(false);
        spareVcpus();
    }

    /** Lets C2 work until the first VM is built. */
    public static synchronized void liftLimit() {
        if (alone && !lifted && !STARTED.get()) {
            lifted = true;
            HotSpot.limit(HotSpot.FULL);
        }
    }

    private static synchronized void restoreLimit() {
        if (lifted) {
            lifted = false;
            applyLimit();
        }
    }

    /** C2 works, too. */
    public static synchronized void all() {
        if (alone) {
            alone = false;
            HotSpot.limit(HotSpot.FULL);
        }
    }

    /**
     * Has C2 compile these methods in the background, and leaves it off for all others if it is
     * off.
     */
    public static synchronized void optimize(List<Method> methods) {
        HotSpot.limit(HotSpot.FULL);
        methods.forEach(method -> HotSpot.compile(method, HotSpot.FULL));
        if (alone) {
            HotSpot.limit(HotSpot.COUNTING);
        }
    }

    /** To be called before the loop runs: HotSpot leaves a method alone that has such code. */
    static void start() {
        if (!isRecorded() && STARTED.compareAndSet(false, true)) {
            restoreLimit();
            quick = true;
            if (alone) {
                // No other VM of this process will need C2 for bytecode.
                HotSpot.inlineLess();
            }
            HotSpot.compile(LOOP, HotSpot.SIMPLE);
        }
    }

    private static boolean hasManyEvents(Cpu c) {
        return c.counters.interrupts + c.counters.faults[PAGE_FAULT] > EVENTS
                || c.counters.devices > EVENTS;
    }

    /** To be called now and then by each vCPU. */
    static void look(Cpu c) {
        long interpreted = c.counters.interpreted;
        if (alone && (interpreted > BOOT || c.instructions > SECONDS || hasManyEvents(c))) {
            all();
        }
        if (quick && interpreted > MANY) {
            quick = false;
            HotSpot.compile(LOOP, HotSpot.PROFILING);
        }
    }
}
