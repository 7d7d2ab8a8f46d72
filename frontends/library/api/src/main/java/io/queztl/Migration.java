package io.queztl;

import java.time.Duration;
import java.util.function.Consumer;

public final class Migration {
    private Migration() {}

    public record Progress(
            String phase, long sentBytes, long remainingBytes, int round, int throttlePercent) {}

    public record Result(
            Duration total, Duration downtime, long sentBytes, int anchoredConnections) {}

    public static native Migration to(String node);

    public static native Migration toSameNode();

    public native Migration postCopy();

    public native Migration linger(Duration time);

    public native Migration bandwidth(MiB perSecond);

    public native Migration shared(String volumeOrFolder);

    public native Migration accelerator(Accelerator other);

    public native Migration onProgress(Consumer<Progress> other);
}
