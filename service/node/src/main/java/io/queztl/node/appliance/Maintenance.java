package io.queztl.node.appliance;

import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.appliance.CommandOutput;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Runs the commands of {@link ApplianceService#maintain}. It writes no file, since the disk may be
 * full.
 */
public final class Maintenance {
    private static final Duration LIMIT = Duration.ofMinutes(30);
    private static final int MAX_MIB = 4;

    private Maintenance() {}

    /** Runs {@code queztl} in a process of its own, without input. */
    public static CommandOutput run(Home home, List<String> arguments)
            throws IOException, InterruptedException {
        if (arguments.isEmpty() || !ApplianceService.MAINTENANCE.contains(arguments.getFirst())) {
            throw CommandException.usage(
                    "unknown command for an appliance; expected one of %s."
                            .formatted(ApplianceService.MAINTENANCE));
        }
        Process process = QueztlProgram.command(home, arguments).start();
        try {
            process.getOutputStream().close();
            Future<String> output = read(process.getInputStream());
            Future<String> errors = read(process.getErrorStream());
            return new CommandOutput(
                    await(process.onExit()).exitValue(), await(output), await(errors));
        } catch (TimeoutException e) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "'%s' has not ended within %d minutes; see 'queztl appliance log'."
                            .formatted(arguments.getFirst(), LIMIT.toMinutes()),
                    e);
        } catch (ExecutionException e) {
            throw new IOException("cannot read the output of " + arguments.getFirst(), e);
        } finally {
            process.destroyForcibly();
        }
    }

    private static <T> T await(Future<T> result)
            throws InterruptedException, ExecutionException, TimeoutException {
        return result.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    }

    private static Future<String> read(InputStream in) {
        FutureTask<String> text =
                new FutureTask<>(() -> {
                    String start = new String(in.readNBytes(MAX_MIB << 20), StandardCharsets.UTF_8);
                    return in.transferTo(OutputStream.nullOutputStream()) == 0
                            ? start
                            : start + "\n(cut at %d MiB)\n".formatted(MAX_MIB);
                });
        Thread.ofPlatform().daemon().name("queztl-maintenance").start(text);
        return text;
    }
}
