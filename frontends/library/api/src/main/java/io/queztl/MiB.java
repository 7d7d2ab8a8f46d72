package io.queztl;

public record MiB(long count) {
    public static MiB of(long count) {
        throw new UnsupportedOperationException();
    }
}
