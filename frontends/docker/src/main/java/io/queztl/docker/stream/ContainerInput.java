package io.queztl.docker.stream;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.docker.cluster.Engines;
import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The standard input of a container's command. It attaches at the first write, because a VM does
 * not migrate while a client is attached.
 */
final class ContainerInput implements Closeable {
    private static final int CONNECT_MILLIS = 20;

    private final Engines engines;
    private final String id;
    private final AtomicBoolean over;
    private @Nullable VmStream stream;

    /**
     * @param over set when the run has ended
     */
    ContainerInput(Engines engines, String id, AtomicBoolean over) {
        this.engines = engines;
        this.id = id;
        this.over = over;
    }

    /**
     * Sends bytes once the container is running, or discards them if the run has ended.
     *
     * @param length 0 ends the input
     */
    void write(byte[] bytes, int length) throws IOException, InterruptedException {
        while (stream == null && !over.get()) {
            try {
                stream = engines.node().open(id, new StreamRequest.Attach());
            } catch (CommandException e) {
                Log.debug(ContainerInput.class, "attaching to a VM that is not running", e);
                TimeUnit.MILLISECONDS.sleep(CONNECT_MILLIS);
            }
        }
        try {
            if (stream != null && !over.get()) {
                stream.write(ExecFrames.INPUT, bytes, length);
            }
        } catch (IOException e) {
            // The container is exiting, or has closed its input.
        }
    }

    @Override
    public void close() throws IOException {
        if (stream != null) {
            stream.close();
        }
    }
}
