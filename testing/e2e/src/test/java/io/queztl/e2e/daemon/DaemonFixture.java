package io.queztl.e2e.daemon;

import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.StoreScope;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.commons.support.AnnotationSupport;
import org.opentest4j.TestAbortedException;

/**
 * Gives each test a daemon without VMs, volumes or networks. All test classes of a JVM share it,
 * with its warm standby runner, unless they are marked {@link OwnDaemon}. What a test has made is
 * removed after it, and a leak fails it ({@link SharedDaemon}). The events and tasks of earlier
 * tests remain.
 */
@ExtendWith(DaemonFixture.Lender.class)
@SuppressWarnings("NullAway.Init")
public abstract class DaemonFixture {
    /** For the test's files. */
    @TempDir public Path folder;

    /** Runs commands in the daemon's folders. */
    public OwnFolders own;

    public RunningDaemon daemon;

    private @Nullable SharedDaemon shared;

    /** Lends a daemon to each test. */
    static final class Lender implements BeforeEachCallback, AfterEachCallback, AfterAllCallback {
        /** Surefire runs each class under a root context of its own, but all in one session. */
        private static SharedDaemon of(ExtensionContext context) {
            return context.getStore(StoreScope.LAUNCHER_SESSION, Namespace.GLOBAL)
                    .computeIfAbsent(
                            SharedDaemon.class, _ -> new SharedDaemon(), SharedDaemon.class);
        }

        private static Optional<OwnDaemon> mark(ExtensionContext context) {
            return AnnotationSupport.findAnnotation(context.getTestMethod(), OwnDaemon.class)
                    .or(() ->
                            AnnotationSupport.findAnnotation(
                                    context.getTestClass(), OwnDaemon.class));
        }

        @Override
        public void beforeEach(ExtensionContext context) throws IOException {
            DaemonFixture test = (DaemonFixture) context.getRequiredTestInstance();
            Optional<OwnDaemon> mark = mark(context);
            if (mark.isPresent()) {
                test.startOwn(mark.get());
            } else {
                SharedDaemon shared = of(context);
                test.daemon = shared.acquire();
                test.own = shared.own();
                test.shared = shared;
            }
        }

        @Override
        public void afterEach(ExtensionContext context) throws Exception {
            DaemonFixture test = (DaemonFixture) context.getRequiredTestInstance();
            if (mark(context).isPresent()) {
                OwnFolders.endProcesses(test.folder);
            } else {
                of(context)
                        .release(
                                context.getExecutionException()
                                        .filter(failure ->
                                                !(failure instanceof TestAbortedException))
                                        .isPresent());
            }
        }

        @Override
        public void afterAll(ExtensionContext context) {
            of(context).removeClassImages();
        }
    }

    private void startOwn(OwnDaemon mark) throws IOException {
        own = new OwnFolders(folder);
        ProcessBuilder command = RunningDaemon.command(own, mark.options());
        for (String variable : mark.environment()) {
            String[] parts = variable.split("=", 2);
            command.environment().put(parts[0], parts[1]);
        }
        daemon = RunningDaemon.start(command, folder);
    }

    public final Home home() {
        return new Home(Map.copyOf(own.builder().environment()));
    }

    /** Returns a path in the daemon's data and runtime folder. */
    public final Path file(String name) {
        return own.folder().resolve("queztl").resolve(name);
    }

    /** Leaves the images that are stored now to the other tests of the class. */
    public final void keepImagesForClass() {
        Objects.requireNonNull(shared).keepImagesForClass();
    }

    /** Returns the shared daemon's objects, files and processes that belong to a test. */
    public final List<String> traces() throws Exception {
        return Objects.requireNonNull(shared).traces();
    }
}
