package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The methods that the build writes for records and switches, against those that the JVM generates.
 */
class StartupClassesTest {
    public record Sample(
            boolean z,
            byte b,
            char c,
            short s,
            int i,
            long j,
            float f,
            double d,
            @Nullable String text,
            int[] array) {
        /** The guards make the search continue after a case that has matched. */
        public static int kind(@Nullable Object value) {
            return switch (value) {
                case null -> 0;
                case String text when text.equals("b") -> 1;
                case Integer number when number < 0 -> 2;
                case int[] numbers when numbers.length == 0 -> 3;
                case CharSequence _, Character _ -> 4;
                case Number _ -> 5;
                default -> 6;
            };
        }
    }

    /** Three values for each component. */
    private static final @Nullable Object[][] VALUES = {
        {true, false, true},
        {(byte) 0, (byte) -1, (byte) 1},
        {'a', 'b', Character.MAX_VALUE},
        {(short) 0, (short) -1, (short) 256},
        {0, -1, Integer.MIN_VALUE},
        {0L, -1L, 1L << 32},
        {0f, -0f, Float.NaN},
        {0d, -0d, Double.NaN},
        {null, "a", String.valueOf(new char[] {'a'})},
        {new int[0], new int[0], new int[1]}
    };

    private static Object make(Class<?> type, @Nullable Object[] values) throws Exception {
        return type.getConstructors()[0].newInstance(values);
    }

    @Test
    void equalsHashCodeAndSwitches_agreeWithTheJvms(@TempDir Path folder) throws Exception {
        String tools = System.getProperty("java.home") + "/bin/";
        Path jar = folder.resolve("sample.jar");
        String name = Sample.class.getName();
        Tool.run(
                tools + "jar",
                "cf",
                jar.toString(),
                "-C",
                "target/test-classes",
                name.replace('.', '/') + ".class");
        Tool.run(
                tools + "java",
                "-XX:TieredStopAtLevel=1",
                Launcher.ROOT + "/scripts/StartupClasses.java",
                jar.toString());
        assertThat(Tool.run(tools + "javap", "-c", "-cp", jar.toString(), name))
                .as("only toString is generated")
                .containsOnlyOnce("invokedynamic");
        try (URLClassLoader loader = new URLClassLoader(new URL[] {jar.toUri().toURL()}, null)) {
            Class<?> rewritten = loader.loadClass(name);
            Method kind = rewritten.getMethod("kind", Object.class);
            for (@Nullable Object[] row : VALUES) {
                for (Object value : row) {
                    assertThat(kind.invoke(null, value))
                            .as("%s", value)
                            .isEqualTo(Sample.kind(value));
                }
            }
            Random random = new Random(1);
            @Nullable Object[] values = new @Nullable Object[VALUES.length];
            for (int i = 0; i < values.length; i++) {
                values[i] = VALUES[i][0];
            }
            for (int step = 0; step < 1000; step++) {
                Object expected = make(Sample.class, values);
                Object actual = make(rewritten, values);
                assertThat(actual).hasSameHashCodeAs(expected).isNotEqualTo(expected);
                int changed = random.nextInt(values.length);
                values[changed] = VALUES[changed][random.nextInt(3)];
                assertThat(actual.equals(make(rewritten, values)))
                        .as("step %d", step)
                        .isEqualTo(expected.equals(make(Sample.class, values)));
            }
        }
    }
}
