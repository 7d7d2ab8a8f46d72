package io.queztl.e2e.operation;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Something that an operator does, or that happens. A step names things as a user would, and does
 * nothing if they are missing. So any part of a sequence is a valid sequence.
 */
interface Step {
    void run(Session session) throws IOException, InterruptedException;

    /** Returns the place that it uses; null for none. */
    default @Nullable Place place() {
        return null;
    }

    /** A step that happens to the operators. */
    interface Fault extends Step {}

    /** A step that uses a VM, and needs one of that name. */
    interface OfVm extends Step {
        String vm();

        void run(Session session, Vm vm) throws IOException, InterruptedException;

        @Override
        default void run(Session session) throws IOException, InterruptedException {
            if (session.model.named(vm()) instanceof Vm vm) {
                run(session, vm);
            }
        }
    }
}
