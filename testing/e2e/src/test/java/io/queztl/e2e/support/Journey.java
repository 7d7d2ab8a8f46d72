package io.queztl.e2e.support;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Marks the one end-to-end test of a feature that {@code ./dev test} runs. It may use only the
 * first group of packages in {@code scripts/deps.sh}. {@code ./dev test --rest} runs the others.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Tag("journey")
@ThroughLauncher
public @interface Journey {
    /** The feature, as the README names it. */
    String value();
}
