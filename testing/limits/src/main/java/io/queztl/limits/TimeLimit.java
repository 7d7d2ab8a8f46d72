package io.queztl.limits;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.DynamicTestInvocationContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Gives each test, constructor and life cycle method a {@link Deadline}. A test's limit is the
 * {@link Timeout} of its method or class; a life cycle method has only its own. Without one, the
 * limit is 15 minutes, or two hours with {@code ./dev test --all}.
 */
public final class TimeLimit implements InvocationInterceptor, BeforeEachCallback {
    private static final Duration DEFAULT =
            Duration.ofMinutes(Boolean.getBoolean("queztl.test.all") ? 120 : 15);

    private static final ExtensionContext.Namespace NAMESPACE =
            ExtensionContext.Namespace.create(TimeLimit.class);

    /** When the set-up of a test began, on the clock of {@link TestProcesses#now}. */
    private record Start(long ticks) {}

    @Override
    public void beforeEach(ExtensionContext context) {
        context.getStore(NAMESPACE).put(Start.class, new Start(TestProcesses.now()));
    }

    @Override
    public <T> T interceptTestClassConstructor(
            Invocation<T> call,
            ReflectiveInvocationContext<Constructor<T>> constructor,
            ExtensionContext context)
            throws Throwable {
        return limit(call, constructor.getExecutable().getName(), DEFAULT, context);
    }

    @Override
    public void interceptBeforeAllMethod(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        lifeCycle(call, method, context);
    }

    @Override
    public void interceptBeforeEachMethod(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        lifeCycle(call, method, context);
    }

    @Override
    public void interceptAfterEachMethod(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        lifeCycle(call, method, context);
    }

    @Override
    public void interceptAfterAllMethod(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        lifeCycle(call, method, context);
    }

    @Override
    public void interceptTestMethod(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        test(call, context);
    }

    @Override
    public void interceptTestTemplateMethod(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        test(call, context);
    }

    @Override
    public <T extends @Nullable Object> T interceptTestFactoryMethod(
            Invocation<T> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        return test(call, context);
    }

    @Override
    public void interceptDynamicTest(
            Invocation<@Nullable Void> call,
            DynamicTestInvocationContext test,
            ExtensionContext context)
            throws Throwable {
        test(call, context);
    }

    private static void lifeCycle(
            Invocation<@Nullable Void> call,
            ReflectiveInvocationContext<Method> method,
            ExtensionContext context)
            throws Throwable {
        Method executable = method.getExecutable();
        String name = method.getTargetClass().getName() + "." + executable.getName();
        Optional<Timeout> own = AnnotationSupport.findAnnotation(executable, Timeout.class);
        limit(call, name, own.map(TimeLimit::duration).orElse(DEFAULT), context);
    }

    private static <T extends @Nullable Object> T test(Invocation<T> call, ExtensionContext context)
            throws Throwable {
        return limit(call, context.getUniqueId(), nearestLimit(context), context);
    }

    private static Duration nearestLimit(ExtensionContext context) {
        return AnnotationSupport.findAnnotation(context.getElement(), Timeout.class)
                .map(TimeLimit::duration)
                .or(() -> context.getParent().map(TimeLimit::nearestLimit))
                .orElse(DEFAULT);
    }

    private static Duration duration(Timeout timeout) {
        return Duration.of(timeout.value(), timeout.unit().toChronoUnit());
    }

    private static <T extends @Nullable Object> T limit(
            Invocation<T> call, String name, Duration limit, ExtensionContext context)
            throws Throwable {
        Start start = context.getStore(NAMESPACE).get(Start.class, Start.class);
        long since = start == null ? TestProcesses.now() : start.ticks();
        Deadline deadline = new Deadline(name, limit, since);
        T result;
        try {
            result = call.proceed();
        } catch (Throwable failure) {
            deadline.end(failure);
            throw failure;
        }
        deadline.end(null);
        return result;
    }
}
