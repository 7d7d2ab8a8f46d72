package io.queztl;

public final class RestartPolicy {
    public static final RestartPolicy NEVER = null;

    public static final RestartPolicy ALWAYS = null;

    public static final RestartPolicy ON_FAILURE = null;

    private RestartPolicy() {}

    public static native RestartPolicy onFailure(int maxRestarts);

    public native String toString();
}
