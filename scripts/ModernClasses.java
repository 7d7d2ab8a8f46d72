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
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Writes old classes in jars anew, in a version that the JVM's AOT cache takes: it has none from
 * before Java 6, as picocli's are, and loads them from the jar at each start. The result depends
 * only on the jar.
 */
final class ModernClasses {
    private static final LocalDateTime TIME = LocalDateTime.of(2026, 1, 1, 0, 0);

    private ModernClasses() {}

    public static void main(String[] jars) throws IOException {
        for (String jar : jars) {
            Map<String, byte[]> files = new LinkedHashMap<>();
            boolean old = false;
            try (ZipFile zip = new ZipFile(jar)) {
                for (ZipEntry entry : zip.stream().toList()) {
                    byte[] content = zip.getInputStream(entry).readAllBytes();
                    files.put(entry.getName(), content);
                    old |= isOld(entry.getName(), content);
                }
            }
            if (old) {
                modernize(Path.of(jar), files);
            }
        }
    }

    private static boolean isOld(String name, byte[] content) throws IOException {
        // The major version follows the magic number and the minor version.
        return name.endsWith(".class")
                && new DataInputStream(new ByteArrayInputStream(content, 6, 2)).readShort()
                        < ClassFile.JAVA_6_VERSION;
    }

    private static void modernize(Path jar, Map<String, byte[]> files) throws IOException {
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
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar))) {
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                ZipEntry entry = new ZipEntry(file.getKey());
                entry.setTimeLocal(TIME);
                out.putNextEntry(entry);
                byte[] content = file.getValue();
                out.write(
                        isOld(file.getKey(), content)
                                ? compiler.transformClass(compiler.parse(content), transform)
                                : content);
            }
        }
    }
}
