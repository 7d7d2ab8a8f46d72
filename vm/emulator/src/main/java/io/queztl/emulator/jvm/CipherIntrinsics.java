package io.queztl.emulator.jvm;

import io.queztl.emulator.interpret.JvmCompilers;
import java.lang.reflect.Method;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Makes AES-GCM fast from the first TLS record on. Only code of C2 uses the CPU's AES instructions,
 * and by its own counters C2 starts after tens of megabytes, which is most of a small guest's
 * migration.
 */
public final class CipherIntrinsics {
    private static final AtomicBoolean REQUESTED = new AtomicBoolean();

    private static volatile List<Method> compiled = List.of();

    private CipherIntrinsics() {}

    /**
     * Repeats {@link #compile} for the methods whose code the JVM has discarded, as it does when
     * they take a path that it has not seen. While C2 is off, nothing else would.
     */
    public static void renew() {
        List<Method> lost =
                compiled.stream().filter(method -> HotSpot.level(method) != HotSpot.FULL).toList();
        if (!lost.isEmpty()) {
            JvmCompilers.optimize(lost);
        }
    }

    /** Has C2 compile the callers of the intrinsics in the background. */
    public static void compile() {
        if (!HotSpot.available() || !REQUESTED.compareAndSet(false, true)) {
            return;
        }
        try {
            // C2 compiles no calls into classes that are not initialized.
            Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
            cipher.init(
                    Cipher.ENCRYPT_MODE,
                    new SecretKeySpec(new byte[16], "AES"),
                    new GCMParameterSpec(128, new byte[12]));
            byte[] _ = cipher.doFinal(new byte[(16 << 10) + 1]);
            List<Method> callers = callers();
            JvmCompilers.optimize(callers);
            compiled = callers;
        } catch (GeneralSecurityException | ReflectiveOperationException e) {
            JvmCompilers.all(); // a JDK with other internals compiles them once they are hot
        }
    }

    /**
     * Returns the methods that call the intrinsics.
     *
     * @throws ReflectiveOperationException if this JDK lacks one of them
     */
    static List<Method> callers() throws ReflectiveOperationException {
        List<Method> callers = new ArrayList<>();
        callers.addAll(find("GaloisCounterMode", "implGCMCrypt"));
        callers.addAll(find("CounterMode", "crypt"));
        callers.addAll(find("GHASH", "update"));
        try {
            callers.addAll(find("AESCrypt", "encryptBlock"));
        } catch (ClassNotFoundException e) {
            callers.addAll(find("AES_Crypt", "encryptBlock")); // its name since JDK-8326609
        }
        return callers;
    }

    private static List<Method> find(String owner, String name)
            throws ReflectiveOperationException {
        List<Method> found = new ArrayList<>();
        for (Method method :
                Class.forName("com.sun.crypto.provider." + owner).getDeclaredMethods()) {
            if (method.getName().equals(name)
                    && method.getParameterCount() >= 3
                    && method.getParameterTypes()[0] == byte[].class) {
                found.add(method);
            }
        }
        if (found.isEmpty()) {
            throw new NoSuchMethodException(owner + "." + name);
        }
        return found;
    }
}
