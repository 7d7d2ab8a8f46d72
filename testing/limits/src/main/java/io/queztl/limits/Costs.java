package io.queztl.limits;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import java.io.IOException;
import java.nio.file.Files;
import java.util.Locale;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Appends a row for each test class to {@code target/test-costs.tsv}: its seconds, the JVMs and the
 * other processes that it has started, and its name. {@code scripts/test.sh} prints the largest,
 * and compares the JVMs with a budget.
 */
public final class Costs implements BeforeAllCallback, AfterAllCallback {
    private static final ExtensionContext.Namespace NAMESPACE =
            ExtensionContext.Namespace.create(Costs.class);

    private static final ProcessCounter COUNTER = ProcessCounter.start();

    @Override
    public void beforeAll(ExtensionContext context) {
        if (context.getEnclosingTestClasses().isEmpty()) {
            context.getStore(NAMESPACE).put(context.getUniqueId(), System.nanoTime());
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        if (context.getStore(NAMESPACE).get(context.getUniqueId()) instanceof Long begun) {
            ProcessCounter.Count count = COUNTER.take();
            String row =
                    String.format(
                            Locale.ROOT,
                            "%.1f\t%d\t%d\t%s\n",
                            (System.nanoTime() - begun) / 1e9,
                            count.jvms(),
                            count.others(),
                            context.getRequiredTestClass().getName());
            Files.createDirectories(Trail.RESULTS);
            Files.writeString(Trail.RESULTS.resolve("test-costs.tsv"), row, CREATE, APPEND);
        }
    }
}
