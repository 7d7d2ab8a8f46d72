package io.queztl.base.files;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Where a node keeps its files and finds its settings. A {@code main} method creates it from the
 * process's environment and passes it down, so that several nodes can live in one JVM. {@link
 * CacheFolder}, {@link DataFolder} and {@link RuntimeFolder} derive their paths from it.
 *
 * @param environment the XDG folders, {@code PATH}, proxies and Queztl's own variables; the
 *     processes that the node starts receive it
 */
public record Home(Map<String, String> environment) {
    /** No shell can set this name, so a daemon or a library never inherits a remote. */
    private static final String REMOTE = "queztl=remote";

    /** Returns the Home of a command that acts on a remote, and starts no process. */
    public Home withRemote(String name) {
        Map<String, String> all = new HashMap<>(environment);
        all.put(REMOTE, name);
        return new Home(all);
    }

    /** Returns the name of the remote that a command acts on; null for this host. */
    public @Nullable String remote() {
        return environment.get(REMOTE);
    }

    /** Leaves out the values, which may hold the password of a proxy. */
    @Override
    public String toString() {
        return "Home" + environment.keySet();
    }
}
