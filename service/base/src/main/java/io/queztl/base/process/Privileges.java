package io.queztl.base.process;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.linux.AccessRules;
import io.queztl.linux.ArgumentFilter;
import io.queztl.linux.Broker;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SystemCallFilter;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the process of a VM, in two steps: {@link #drop} before any guest runs, and {@link
 * #confine} before the user's does. A process that also does other work, such as a library user's
 * JVM, is not restricted.
 */
public final class Privileges {
    private static volatile @Nullable Home home;
    private static volatile @Nullable String level;
    private static volatile @Nullable Broker confinedBy;

    // All guarded by the class.
    private static boolean prepared;
    private static boolean filtered;
    private static @Nullable Broker broker;
    private static @Nullable AccessRules rules;
    private static @Nullable String obstacle;

    private Privileges() {}

    /** Marks this process as dedicated to one command. */
    public static void ofCommand(Home own) {
        home = own;
    }

    /** Whether this process is to be confined in {@link ConfinementMode#STRICT}. */
    public static boolean isStrict() {
        return home instanceof Home own && ConfinementMode.of(own) == ConfinementMode.STRICT;
    }

    /**
     * Starts the broker, in the background if a VM may run without it.
     *
     * @throws CommandException if the mode is strict, and the host cannot confine this process
     */
    public static void prepare() {
        if (!(home instanceof Home own)) {
            return;
        }
        if (isStrict()) {
            refuseIfStrict(startBroker(own));
        } else {
            Thread.ofPlatform().daemon().name("queztl-confine").start(() -> startBroker(own));
        }
    }

    private static synchronized @Nullable String startBroker(Home own) {
        if (!prepared) {
            obstacle = ConfinementMode.obstacle(own);
            prepared = true;
            try {
                if (obstacle == null) {
                    rules = JvmAccess.rules(own);
                    Broker started =
                            new Broker(own.environment().getOrDefault("QUEZTL_CONFINE_LOG", ""));
                    started.describeHelper(
                            CacheFolder.of(own).root(),
                            HelperJvm.environment(own),
                            HelperJvm.command(own));
                    broker = started;
                }
            } catch (IOException | LinuxException | CommandException | InvalidPathException e) {
                obstacle = String.valueOf(e.getMessage());
            }
        }
        return obstacle;
    }

    /** Returns the broker of a process that is confined, or is going to be; otherwise null. */
    public static synchronized @Nullable Broker broker() {
        return home instanceof Home own && startBroker(own) == null ? broker : null;
    }

    /** Returns the broker once the process depends on it; otherwise null. */
    public static @Nullable Broker confinedBy() {
        return confinedBy;
    }

    /** Installs the system call filter. The process can start no programs afterwards. */
    public static synchronized void drop() {
        if (filtered || !(home instanceof Home own)) {
            return;
        }
        startBroker(own);
        try {
            filtered = !ConfinementMode.isUnfiltered(own) && SystemCallFilter.begin();
        } catch (LinuxException e) {
            // Some kernels and Linux emulations do not support seccomp filters.
        }
        if (!filtered && obstacle == null) {
            obstacle = "the kernel refuses the system call filter";
        }
        refuseIfStrict(obstacle);
    }

    /**
     * Confines this process for good; later calls do nothing.
     *
     * @param needs adds the rules that go beyond those of the JVM
     * @throws CommandException if the mode is strict, and something is missing
     */
    public static synchronized void confine(Consumer<AccessRules> needs) {
        if (level != null || !(home instanceof Home own)) {
            return;
        }
        drop();
        String lack = obstacle;
        try {
            if (lack == null
                    && broker instanceof Broker started
                    && rules instanceof AccessRules all) {
                needs.accept(all);
                FileTrees.expectRefusals();
                int free = started.confine(all, ConfinementMode.landlockAbi());
                confinedBy = started;
                if (free == 0) {
                    level = isStrict() ? "strict" : "on";
                    return;
                }
                lack =
                        "%d threads block signals, so confining them needs Landlock's ABI %d"
                                .formatted(free, Broker.ALL_THREADS_ABI);
            } else if (filtered && ConfinementMode.of(own) != ConfinementMode.OFF) {
                ArgumentFilter.install();
            }
        } catch (LinuxException e) {
            lack = e.getMessage();
        }
        leaveUnconfined(String.valueOf(lack));
    }

    /**
     * Installs only the system call filter.
     *
     * @param reason a clause
     * @throws CommandException if the mode is strict
     */
    public static void leaveUnconfined(String reason) {
        refuseIfStrict(reason);
        drop();
        level = "off: " + reason;
    }

    private static void refuseIfStrict(@Nullable String reason) {
        if (reason != null && isStrict()) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot confine the VM's process: %s; change that, or unset QUEZTL_CONFINE=strict."
                            .formatted(reason));
        }
    }

    /** Gives up the right to {@link AccessRules#PUBLISH} at a path, if this process has it. */
    public static synchronized void renounce(Path target) {
        if (broker != null) {
            broker.renounce(target);
        }
    }

    /** Describes how far this process is confined; null before {@link #confine}. */
    public static @Nullable String level() {
        return level;
    }
}
