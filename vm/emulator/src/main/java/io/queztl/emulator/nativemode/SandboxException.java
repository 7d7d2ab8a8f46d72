package io.queztl.emulator.nativemode;

import org.jspecify.annotations.Nullable;

/** A {@link Sandbox} cannot be started, or has lost one of its processes. */
final class SandboxException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    SandboxException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
