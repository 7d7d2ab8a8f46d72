package io.queztl;

public record MiB(long count) {
    public static MiB of(long count) {
        return new MiB(count);
    }
}
