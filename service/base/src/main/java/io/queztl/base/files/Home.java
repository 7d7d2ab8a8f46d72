package io.queztl.base.files;

import java.util.Map;

/**
 * Where a node keeps its files and finds its settings. A {@code main} method creates it from the
 * process's environment and passes it down, so that several nodes can live in one JVM. {@link
 * CacheFolder}, {@link DataFolder} and {@link RuntimeFolder} derive their paths from it.
 *
 * @param environment the XDG folders, {@code PATH}, proxies and Queztl's own variables; the
 *     processes that the node starts receive it
 */
public record Home(Map<String, String> environment) {
    /** Leaves out the values, which may hold the password of a proxy. */
    @Override
    public String toString() {
        return "Home" + environment.keySet();
    }
}
