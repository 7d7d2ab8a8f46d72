package io.queztl.gpu.opencl;

import io.queztl.machine.compute.ComputeService;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.Semaphore;

/** Carries one session of a service over blocking streams. */
public final class SessionPump {
    private static final int PIECE = 64 << 10;

    private SessionPump() {}

    /** Returns when the client has left or broken the protocol; its session has ended then. */
    public static void serve(ComputeService service, InputStream in, OutputStream out) {
        int session = service.open();
        Semaphore ready = new Semaphore(0);
        service.listen(session, ready::release);
        Thread.ofPlatform()
                .daemon()
                .name("queztl-opencl-replies")
                .start(() -> reply(service, session, ready, out));
        byte[] bytes = new byte[PIECE];
        try {
            int count;
            do {
                count = in.read(bytes);
            } while (count > 0
                    && service.send(session, MemorySegment.ofArray(bytes).asSlice(0, count))
                            == count);
        } catch (IOException e) {
            // The client has left.
        }
        service.end(session);
        ready.release();
    }

    private static void reply(
            ComputeService service, int session, Semaphore ready, OutputStream out) {
        byte[] bytes = new byte[PIECE];
        try {
            for (long count;
                    (count = service.receive(session, MemorySegment.ofArray(bytes))) >= 0; ) {
                if (count > 0) {
                    out.write(bytes, 0, (int) count);
                } else {
                    out.flush();
                    ready.acquireUninterruptibly();
                }
            }
        } catch (IOException e) {
            // The reader notices it, too.
        }
    }
}
