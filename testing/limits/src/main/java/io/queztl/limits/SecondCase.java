package io.queztl.limits;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Marks a unit test that takes seconds, and whose subject has quicker tests too. {@code ./dev test}
 * leaves it to {@code ./dev test --rest}, so CI still runs it.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Tag("second-case")
public @interface SecondCase {}
