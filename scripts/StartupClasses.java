import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Rewrites the classes in jars that would slow each start of a JVM. The result depends only on the
 * jars.
 *
 * <p>The AOT cache takes no class from before Java 6, as picocli's are, so these get a newer
 * version. Records get {@link RecordMethods}, and switches {@link TypeSwitches}.
 */
final class StartupClasses {
    private static final LocalDateTime TIME = LocalDateTime.of(2026, 1, 1, 0, 0);

    private StartupClasses() {}

    public static void main(String[] jars) throws IOException {
        // Stack maps need to know what extends what.
        ClassFile compiler =
                ClassFile.of(
                        ClassFile.ClassHierarchyResolverOption.of(
                                hierarchy(Path.of(jars[0]).getParent())));
        Map<Path, byte[]> rewritten = new LinkedHashMap<>();
        for (String jar : jars) {
            Map<String, byte[]> files = new LinkedHashMap<>();
            try (ZipFile zip = new ZipFile(jar)) {
                for (ZipEntry entry : zip.stream().toList()) {
                    byte[] content = zip.getInputStream(entry).readAllBytes();
                    files.put(entry.getName(), content);
                }
            }
            rewritten.put(Path.of(jar), rewrite(compiler, files));
        }
        // Not earlier, since the compiler reads these files.
        for (Map.Entry<Path, byte[]> jar : rewritten.entrySet()) {
            Files.write(jar.getKey(), jar.getValue());
        }
    }

    /** Knows the JDK's classes, and those of all jars beneath a folder. */
    private static ClassHierarchyResolver hierarchy(Path folder) throws IOException {
        List<URL> urls = new ArrayList<>();
        try (Stream<Path> all = Files.walk(folder)) {
            for (Path jar : all.filter(file -> file.toString().endsWith(".jar")).sorted().toList()) {
                urls.add(jar.toUri().toURL());
            }
        }
        return ClassHierarchyResolver.ofResourceParsing(new URLClassLoader(urls.toArray(URL[]::new)))
                .cached();
    }

    private static boolean isOld(String name, byte[] content) throws IOException {
        // The major version follows the magic number and the minor version.
        return name.endsWith(".class")
                && new DataInputStream(new ByteArrayInputStream(content, 6, 2)).readShort()
                        < ClassFile.JAVA_6_VERSION;
    }

    private static byte[] rewrite(ClassFile compiler, Map<String, byte[]> files) throws IOException {
        ClassTransform transform =
                ClassTransform.transformingMethodBodies(CodeTransform.ACCEPT_ALL)
                        .andThen((builder, element) -> {
                            if (element instanceof ClassFileVersion) {
                                builder.withVersion(ClassFile.JAVA_8_VERSION, 0);
                            } else {
                                builder.with(element);
                            }
                        });
        ByteArrayOutputStream jar = new ByteArrayOutputStream();
        try (ZipOutputStream out = new ZipOutputStream(jar)) {
            out.setLevel(Deflater.BEST_SPEED);
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                ZipEntry entry = new ZipEntry(file.getKey());
                entry.setTimeLocal(TIME);
                out.putNextEntry(entry);
                byte[] content = file.getValue();
                if (isOld(file.getKey(), content)) {
                    content = compiler.transformClass(compiler.parse(content), transform);
                } else if (file.getKey().endsWith(".class")) {
                    content = TypeSwitches.inline(compiler, RecordMethods.inline(compiler, content));
                }
                out.write(content);
            }
        }
        return jar.toByteArray();
    }
}
