package io.queztl.e2e.daemon;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Gives a test of a {@link DaemonFixture} a new daemon in the test's folder, because it kills,
 * configures or measures the daemon.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
public @interface OwnDaemon {
    /** Further options of {@code queztl daemon}. */
    String[] options() default {};

    /** Further variables, as {@code NAME=VALUE}. */
    String[] environment() default {};
}
