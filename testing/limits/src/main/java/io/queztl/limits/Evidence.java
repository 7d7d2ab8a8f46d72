package io.queztl.limits;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.AnnotatedElementContext;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.DynamicTestInvocationContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.io.TempDirFactory;
import org.opentest4j.TestAbortedException;

/**
 * Copies what a failed test leaves into {@code target/evidence}, before its {@code @AfterEach}
 * methods run: the folders and notes of the test and of its class. Every {@code @TempDir} counts.
 * One test runs at a time in a JVM, so any thread may call the static methods.
 */
public final class Evidence
        implements BeforeAllCallback,
                BeforeEachCallback,
                InvocationInterceptor,
                AfterTestExecutionCallback,
                AfterEachCallback,
                AfterAllCallback {
    private static final ExtensionContext.Namespace NAMESPACE =
            ExtensionContext.Namespace.create(Evidence.class);

    /**
     * The running class and test, the outermost first. The first collects what precedes a class.
     */
    private static final Deque<Trail> TRAILS = new ConcurrentLinkedDeque<>(List.of(new Trail()));

    static {
        NotedOutput.install();
        Runtime.getRuntime().addShutdownHook(new Thread(TRAILS.getFirst()::deleteFolders));
    }

    /** Creates every {@code @TempDir}, as {@code junit-platform.properties} says. */
    public static final class TempDirs implements TempDirFactory {
        @Override
        public Path createTempDirectory(AnnotatedElementContext element, ExtensionContext context)
                throws IOException {
            Path folder = Files.createTempDirectory("junit-");
            trail(context).include(folder);
            return folder;
        }
    }

    /**
     * Returns a new folder that is deleted after the running test, or in a {@code @BeforeAll}
     * method after the class. A fixture that closes within a test leaves its files there. The path
     * is short, for sockets.
     */
    public static Path newFolder() {
        try {
            Path folder = Files.createTempDirectory(Path.of("/tmp"), "qt");
            TRAILS.getLast().own(folder);
            return folder;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Adds a folder that outlives the running test, such as that of a shared daemon. */
    public static void include(Path folder) {
        TRAILS.getLast().include(folder);
    }

    /** Adds text, such as a command and its output. What a test prints is added too. */
    public static void note(String text) {
        TRAILS.getLast().note(text);
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        TRAILS.addLast(trail(context));
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        TRAILS.addLast(trail(context));
    }

    /** The failure of a dynamic test does not reach the callbacks of its factory. */
    @Override
    public void interceptDynamicTest(
            Invocation<@Nullable Void> call,
            DynamicTestInvocationContext test,
            ExtensionContext context)
            throws Throwable {
        TRAILS.addLast(new Trail());
        try {
            call.proceed();
        } catch (Throwable failure) {
            save(context, failure);
            throw failure;
        } finally {
            TRAILS.removeLast().deleteFolders();
        }
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        context.getExecutionException().ifPresent(failure -> save(context, failure));
    }

    @Override
    public void afterEach(ExtensionContext context) {
        end(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        end(context);
    }

    private static void end(ExtensionContext context) {
        context.getExecutionException().ifPresent(failure -> save(context, failure));
        Trail trail = trail(context);
        TRAILS.remove(trail);
        trail.deleteFolders();
    }

    private static Trail trail(ExtensionContext context) {
        // The key keeps a test from finding the trail of its class.
        return context.getStore(NAMESPACE)
                .computeIfAbsent(context.getUniqueId(), _ -> new Trail(), Trail.class);
    }

    private static void save(ExtensionContext context, Throwable failure) {
        if (!(failure instanceof TestAbortedException) && TRAILS.getLast().markSaved()) {
            String title = context.getUniqueId() + "\n" + context.getDisplayName();
            Path folder = Trail.save(name(context), title, failure, List.copyOf(TRAILS));
            System.err.println("The evidence of this failure is in " + folder);
        }
    }

    private static String name(ExtensionContext context) {
        if (context.getTestClass().isEmpty()) {
            return name(context.getParent().orElseThrow());
        }
        return context.getRequiredTestClass().getSimpleName()
                + context.getTestMethod().map(Method::getName).map("."::concat).orElse("");
    }
}
