package io.queztl.base.process;

import java.security.Security;

/** The JVM's cache of resolved host names. */
public final class NameCache {
    private static final String KNOWN = "networkaddress.cache.ttl";
    private static final String UNKNOWN = "networkaddress.cache.negative.ttl";
    private static final String SECONDS = "1";

    private NameCache() {}

    /**
     * Makes entries expire after a second instead of 30, since a node in a container returns with
     * another address. It has no effect once a name has been resolved.
     */
    public static void shorten() {
        Security.setProperty(KNOWN, SECONDS);
        Security.setProperty(UNKNOWN, SECONDS);
        System.setProperty(KNOWN, SECONDS); // gRPC has a cache of its own
    }
}
