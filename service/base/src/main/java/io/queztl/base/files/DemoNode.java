package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The nodes of {@code queztl cluster demo}. A variable selects one, and moves the data and runtime
 * folders into subfolders. Unlike the XDG variables, it affects no other program of the user's
 * shell.
 */
public final class DemoNode {
    /** The variable that names the node. */
    public static final String VARIABLE = "QUEZTL_DEMO_NODE";

    /** The subfolder of the data and runtime folders that has a folder for each node. */
    public static final String FOLDER = "demo";

    private DemoNode() {}

    /** Returns the Home of a demo node; for null, that of the user's own node. */
    public static Home home(Home home, @Nullable String node) {
        Map<String, String> environment = new HashMap<>(home.environment());
        if (node == null) {
            environment.remove(VARIABLE);
        } else {
            environment.put(VARIABLE, node);
        }
        return new Home(environment);
    }

    /**
     * Returns the selected node's part of one of the user's folders, or that folder if none is
     * selected.
     *
     * @param data the user's data folder, which says whether the node exists
     * @throws CommandException if it does not, rather than letting a command act on the wrong VMs
     */
    static Path within(Path folder, Path data, Home home) {
        String node = home.environment().getOrDefault(VARIABLE, "");
        if (node.isEmpty()) {
            return folder;
        }
        if (!RuntimeFolder.NAME.matcher(node).matches()
                || !Files.isDirectory(data.resolve(FOLDER).resolve(node))) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "demo node '%s' does not exist; run 'unset %s', or start the demo with 'queztl cluster demo'."
                            .formatted(node, VARIABLE));
        }
        return folder.resolve(FOLDER).resolve(node);
    }
}
