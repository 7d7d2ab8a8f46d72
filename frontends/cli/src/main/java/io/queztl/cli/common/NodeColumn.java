package io.queztl.cli.common;

import io.queztl.base.files.Home;
import io.queztl.node.Nodes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The column NODE of a table, with the space after it. Only a cluster member has it.
 *
 * @param width 0 for no column
 */
public record NodeColumn(int width) {
    private static final String HEADING = "NODE";

    /** Returns a column that is wide enough for the given names. */
    public static NodeColumn of(Home home, List<? extends @Nullable String> nodes) {
        int longest = HEADING.length();
        for (String node : nodes) {
            longest = Math.max(longest, node == null ? 0 : node.length());
        }
        return new NodeColumn(Nodes.mayBeMember(home) ? longest + 1 : 0);
    }

    /** Returns the cell of the first row. */
    public String heading() {
        return cell(HEADING);
    }

    /** Returns the cell for a node. */
    public String cell(@Nullable String node) {
        String text = node == null ? "-" : node;
        return width == 0 ? "" : text + " ".repeat(width - text.length());
    }
}
