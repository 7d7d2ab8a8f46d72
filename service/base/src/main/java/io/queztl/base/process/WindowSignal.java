package io.queztl.base.process;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;

/**
 * Handles SIGWINCH (terminal resized). The JDK offers only {@code sun.misc.Signal}, and {@code
 * javac} warns at each mention of it; hence the reflection.
 */
public final class WindowSignal {
    private WindowSignal() {}

    /**
     * Runs {@code task} now and after each signal, replacing any earlier task. Runs never overlap,
     * so the last one sees the final size.
     */
    public static void onChange(Runnable task) {
        Object order = new Object();
        Runnable inOrder =
                () -> {
                    synchronized (order) {
                        task.run();
                    }
                };
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Object proxy =
                    Proxy.newProxyInstance(
                            handler.getClassLoader(),
                            new Class<?>[] {handler},
                            (self, method, arguments) -> {
                                if (method.getName().equals("handle")) {
                                    inOrder.run();
                                }
                                return null;
                            });
            signal.getMethod("handle", signal, handler)
                    .invoke(null, signal.getConstructor(String.class).newInstance("WINCH"), proxy);
        } catch (InvocationTargetException e) {
            // This system does not have the signal.
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
        inOrder.run();
    }
}
