package io.queztl.docker.build;

import io.queztl.base.json.Json;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.FileStep;
import io.queztl.docker.dockerfile.Instruction;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * What an instruction does to the files of its stage: at most one of a change that the host makes,
 * and a command.
 *
 * @param inputs all that decides the result, as a JSON value
 */
record StepAction(Object inputs, @Nullable FileStep change, StageWork.@Nullable Command command) {
    /** One that changes only the configuration. */
    static StepAction none(Object inputs) {
        return new StepAction(inputs, null, null);
    }

    static StepAction of(CopyStep copy) throws IOException {
        return new StepAction(copy.key(), copy, null);
    }

    /**
     * Its part of a cache key.
     *
     * @param epoch dates the files that a change invents
     */
    String text(Instruction each, @Nullable Instant epoch) {
        return each.name()
                + " "
                + Json.write(inputs)
                + (change == null || epoch == null ? "" : " " + epoch);
    }
}
