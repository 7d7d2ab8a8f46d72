package io.queztl.cli;

import io.queztl.api.control.ControlException;
import io.queztl.runner.confine.HelperMain;
import java.io.IOException;

/** Starts a helper from the module of {@link Main}, for the same reason as {@link RunnerEntry}. */
public final class HelperEntry {
    private HelperEntry() {}

    /** See {@link HelperMain}. */
    public static void main(String[] arguments)
            throws IOException, ControlException, InterruptedException {
        HelperMain.main(arguments);
    }
}
