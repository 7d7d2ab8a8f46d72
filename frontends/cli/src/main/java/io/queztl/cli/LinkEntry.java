package io.queztl.cli;

import io.queztl.node.link.LinkMain;

/** Starts a link from the module of {@link Main}, for the same reason as {@link RunnerEntry}. */
public final class LinkEntry {
    private LinkEntry() {}

    /** See {@link LinkMain}. */
    public static void main(String[] arguments) {
        LinkMain.main(arguments);
    }
}
