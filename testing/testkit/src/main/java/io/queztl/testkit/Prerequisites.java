package io.queztl.testkit;

import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Assumptions;

/**
 * Checks for tools and files that a test needs and {@code ./dev test} installs. A missing one skips
 * the test on a developer's machine, and fails it where {@code CI=true} is set.
 *
 * <p>What cannot be installed, such as a CPU feature or a working {@code /dev/kvm}, is a plain
 * JUnit assumption.
 */
public final class Prerequisites {
    private Prerequisites() {}

    /**
     * Continues the test only if {@code present} is true.
     *
     * @param missing what is missing otherwise, such as "qemu-img is not installed"
     */
    public static void require(boolean present, String missing) {
        require(present, missing, "true".equalsIgnoreCase(System.getenv("CI")));
    }

    static void require(boolean present, String missing, boolean continuousIntegration) {
        if (present) {
            return;
        }
        String message = missing + "; './dev deps' installs what the tests need";
        if (continuousIntegration) {
            Assertions.fail(message);
        }
        Assumptions.abort(message);
    }
}
