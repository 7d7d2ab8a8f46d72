package io.queztl.docker.http;

/** The sockets of the engine, in the runtime folder. */
public enum EngineSocket {
    /** What {@code DOCKER_HOST} names. */
    MAIN("docker-engine"),
    /** New containers get ready snapshots by default. */
    READY("docker-ready"),
    /** What a container gets that binds one of them. */
    INNER("docker-inner");

    /** The socket of the request that this thread serves. */
    public static final ScopedValue<EngineSocket> CURRENT = ScopedValue.newInstance();

    private final String file;

    EngineSocket(String file) {
        this.file = file;
    }

    /** Returns the name of its file. */
    public String file() {
        return file;
    }

    /** Whether the request that this thread serves has arrived here. */
    public boolean isCurrent() {
        return CURRENT.orElse(MAIN) == this;
    }
}
