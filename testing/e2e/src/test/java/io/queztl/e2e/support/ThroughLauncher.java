package io.queztl.e2e.support;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Makes {@link OwnFolders#run} start the launcher for every command of a test, also for those that
 * could run {@link InProcessCommands in this JVM}.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(InProcessCommands.Off.class)
public @interface ThroughLauncher {}
