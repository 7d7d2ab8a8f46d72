package io.queztl.runner;

import io.queztl.vmm.builder.Outcome;
import java.util.OptionalInt;

/**
 * How a VM ended.
 *
 * @param outcome how the machine ended
 * @param commanded whether the guest had a command to run
 * @param status the command's exit status, if the guest reported one
 * @param outOfMemory whether the guest's kernel killed a process for lack of memory
 * @param differs whether {@code --check} ended the VM because translated code and the interpreter
 *     disagreed
 * @param withHost whether the VM was asked to end because its host shuts down
 */
public record Ending(
        Outcome outcome,
        boolean commanded,
        OptionalInt status,
        boolean outOfMemory,
        boolean differs,
        boolean withHost) {}
