import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Rewrites the classes in jars that would slow each start of a JVM. The result depends only on the
 * jar.
 *
 * <p>The AOT cache takes no class from before Java 6, as picocli's are, so these get a newer
 * version. Records get {@link RecordMethods}.
 */
final class StartupClasses {
    private static final LocalDateTime TIME = LocalDateTime.of(2026, 1, 1, 0, 0);

    private StartupClasses() {}

    public static void main(String[] jars) throws IOException {
        for (String jar : jars) {
            Map<String, byte[]> files = new LinkedHashMap<>();
            try (ZipFile zip = new ZipFile(jar)) {
                for (ZipEntry entry : zip.stream().toList()) {
                    byte[] content = zip.getInputStream(entry).readAllBytes();
                    files.put(entry.getName(), content);
                }
            }
            rewrite(Path.of(jar), files);
        }
    }

    private static boolean isOld(String name, byte[] content) throws IOException {
        // The major version follows the magic number and the minor version.
        return name.endsWith(".class")
                && new DataInputStream(new ByteArrayInputStream(content, 6, 2)).readShort()
                        < ClassFile.JAVA_6_VERSION;
    }

    private static void rewrite(Path jar, Map<String, byte[]> files) throws IOException {
        // Stack maps need to know what extends what.
        ClassHierarchyResolver own =
                ClassHierarchyResolver.ofResourceParsing(
                        type -> {
                            String name = type.descriptorString();
                            byte[] file = files.get(name.substring(1, name.length() - 1) + ".class");
                            return file == null ? null : new ByteArrayInputStream(file);
                        });
        ClassFile compiler =
                ClassFile.of(
                        ClassFile.ClassHierarchyResolverOption.of(
                                own.orElse(ClassHierarchyResolver.defaultResolver())));
        ClassTransform transform =
                ClassTransform.transformingMethodBodies(CodeTransform.ACCEPT_ALL)
                        .andThen((builder, element) -> {
                            if (element instanceof ClassFileVersion) {
                                builder.withVersion(ClassFile.JAVA_8_VERSION, 0);
                            } else {
                                builder.with(element);
                            }
                        });
        try (ZipOutputStream out =
                new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(jar)))) {
            out.setLevel(Deflater.BEST_SPEED);
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                ZipEntry entry = new ZipEntry(file.getKey());
                entry.setTimeLocal(TIME);
                out.putNextEntry(entry);
                byte[] content = file.getValue();
                if (isOld(file.getKey(), content)) {
                    content = compiler.transformClass(compiler.parse(content), transform);
                } else if (file.getKey().endsWith(".class")) {
                    content = RecordMethods.inline(compiler, content);
                }
                out.write(content);
            }
        }
    }
}
