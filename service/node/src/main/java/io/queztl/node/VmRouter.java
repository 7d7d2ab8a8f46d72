package io.queztl.node;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Makes calls on a VM's node, and repeats them if the VM has migrated meanwhile. A call is repeated
 * with the VM's id, so it never reaches another VM of the same name.
 */
public final class VmRouter {
    /** How long a call waits for the result of a hand-over, or for a daemon that restarts. */
    static final Duration PATIENCE = Duration.ofSeconds(60);

    static final Duration PAUSE = Duration.ofMillis(50);

    private final Route.Locator locator;

    /** A call for a VM. */
    @FunctionalInterface
    public interface Call<T extends @Nullable Object> {
        /** Makes the call for the VM that {@code key} names on the route's node. */
        T on(Route route, String key) throws IOException, InterruptedException;
    }

    /** Creates a router that finds VMs with a locator. */
    public VmRouter(Route.Locator locator) {
        this.locator = locator;
    }

    /** Makes a call, and repeats it only if it failed because the VM has left. */
    public <T extends @Nullable Object> T call(String vm, Call<T> call)
            throws IOException, InterruptedException {
        long end = System.nanoTime() + PATIENCE.toNanos();
        String key = vm;
        CommandException first = null;
        while (true) {
            Route route = locator.locate(key);
            try {
                return call.on(route, key);
            } catch (CommandException e) {
                String id = route.id();
                if (first != null && id == null && e.code() == ErrorCode.NOT_FOUND) {
                    throw isMissing(route, key) ? first : e;
                }
                if (id == null || !isDueToMigration(e, route) || System.nanoTime() - end > 0) {
                    throw e;
                }
                first = first == null ? e : first;
                key = id;
            }
            Thread.sleep(PAUSE);
        }
    }

    /** The VM was removed, so the first error, which has the user's name for it, is the best. */
    private static boolean isMissing(Route route, String id) {
        return route.node().find(id) == null;
    }

    /** A VM that is still leaving refuses changes with a conflict, which is not repeated. */
    private static boolean isDueToMigration(CommandException failure, Route route) {
        if (failure.code() == ErrorCode.UNAVAILABLE) {
            return false; // the call may have taken effect
        }
        return switch (route.whereabouts()) {
            case GONE -> true;
            case LEAVING -> failure.code() == ErrorCode.NOT_FOUND;
            case HERE, UNKNOWN -> false;
        };
    }

    /** Makes a {@link #call} for a method that declares no checked exceptions. */
    public <T extends @Nullable Object> T callUnchecked(String vm, Call<T> call) {
        try {
            return call(vm, call);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "interrupted while waiting for VM '%s'.".formatted(vm),
                    e);
        }
    }

    /**
     * Makes a call that returns when the VM's process has ended. The process also ends when the VM
     * migrates, so the call is repeated until it returns on a node that still has the VM.
     *
     * @param reconnect also repeat it if the connection to a daemon breaks
     */
    <T> T callUntilEnded(String vm, boolean reconnect, Call<T> call) throws InterruptedException {
        String key = vm;
        T result = null;
        String member = null;
        boolean repeated = false;
        long end = 0;
        while (true) {
            long begun = System.nanoTime();
            Route route = null;
            CommandException failure = null;
            try {
                route = locator.locate(key);
                begun = System.nanoTime();
                result = call.on(route, key);
                if (route.whereabouts() == Route.Whereabouts.HERE) {
                    return result;
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (CommandException e) {
                boolean lost = e.code() == ErrorCode.UNAVAILABLE;
                if (route == null || route.id() == null) {
                    if (result != null && e.code() == ErrorCode.NOT_FOUND) {
                        return result; // the VM was removed after it had ended
                    }
                    if (!(lost && reconnect && (repeated || route != null))) {
                        throw e;
                    }
                } else if (reconnect && e.code() == ErrorCode.NOT_FOUND) {
                    // Waiting again is harmless, and locating the VM fails if it has been removed.
                    Log.debug(VmRouter.class, "a wait for a VM that has left", e);
                } else if (!(lost ? reconnect : isDueToMigration(e, route))) {
                    throw e;
                }
                failure = e;
            }
            boolean waited = route != null && System.nanoTime() - begun > PATIENCE.toNanos() / 4;
            // A VM that is found on another node has completed a migration, however quickly.
            boolean moved = route != null && !Objects.equals(route.member(), member);
            member = route == null ? member : route.member();
            if (!repeated || waited || moved) {
                end = System.nanoTime() + PATIENCE.toNanos();
            } else if (System.nanoTime() - end > 0) {
                if (failure != null) {
                    throw failure;
                }
                throw undecided(vm);
            }
            repeated = true;
            key = route == null || route.id() == null ? key : route.id();
            Thread.sleep(PAUSE);
        }
    }

    /** The error for a VM that has been neither here nor gone for too long. */
    static CommandException undecided(String vm) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "VM '%s' is being migrated, and the result is not known yet; try again later."
                        .formatted(vm));
    }

    Route locate(String vm) throws InterruptedException {
        return locator.locate(vm);
    }
}
