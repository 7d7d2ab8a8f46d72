package io.queztl.e2e.support;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotation;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.List;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Marks a costly further case of a feature that another test covers in every run. {@code ./dev test
 * --rest} runs it only if the change touches one of the named packages, the test itself, or a
 * helper in the test's package. All other tasks always run it.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(WhenChanged.Condition.class)
public @interface WhenChanged {
    /** The product's packages below {@code io.queztl}; {@code .*} adds the subpackages. */
    String[] value();

    /** Skips a marked test that the change does not affect. */
    final class Condition implements ExecutionCondition {
        @Override
        public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
            List<String> packages =
                    findAnnotation(context.getElement(), WhenChanged.class)
                            .map(mark -> List.of(mark.value()))
                            .orElse(null);
            try {
                return packages == null
                                || Change.ofThisRun()
                                        .map(c ->
                                                c.affects(context.getRequiredTestClass(), packages))
                                        .orElse(true)
                        ? ConditionEvaluationResult.enabled("it may be affected")
                        : ConditionEvaluationResult.disabled("no change in " + packages);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
