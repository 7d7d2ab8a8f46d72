package io.queztl.cluster.content;

import java.util.regex.Pattern;

/** The relative paths that one node may have another create. */
public final class FileNames {
    private static final Pattern PATH =
            Pattern.compile("(\\w[\\w.+~-]{0,254}/){0,4}\\w[\\w.+~-]{0,254}");

    private FileNames() {}

    /** Returns whether a path stays within its folder, and has only plain, visible names. */
    public static boolean isPlain(String path) {
        return PATH.matcher(path).matches();
    }
}
