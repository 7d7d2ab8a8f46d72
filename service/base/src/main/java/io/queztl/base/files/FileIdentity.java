package io.queztl.base.files;

import io.queztl.base.QueztlVersion;
import java.io.File;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Set;
import java.util.TreeSet;

/** Cheap fingerprints of files, made of names, sizes and modification times. */
public final class FileIdentity {
    private FileIdentity() {}

    /** Returns the fingerprint of one file, as a line. */
    public static String of(Path file) throws IOException {
        return line(file, Files.readAttributes(file, BasicFileAttributes.class));
    }

    private static String line(Path file, BasicFileAttributes a) {
        return file.getFileName() + " " + a.size() + " " + a.lastModifiedTime() + "\n";
    }

    /** Returns Queztl's version, and the fingerprint of this JVM's module path and class path. */
    public static String ofProgram() throws IOException {
        Set<String> lines = new TreeSet<>();
        for (String property : new String[] {"jdk.module.path", "java.class.path"}) {
            for (String entry : System.getProperty(property, "").split(File.pathSeparator, -1)) {
                if (!entry.isEmpty() && Files.exists(Path.of(entry))) {
                    Files.walkFileTree(
                            Path.of(entry),
                            new SimpleFileVisitor<>() {
                                @Override
                                public FileVisitResult visitFile(Path file, BasicFileAttributes a) {
                                    lines.add(line(file, a));
                                    return FileVisitResult.CONTINUE;
                                }
                            });
                }
            }
        }
        return "Queztl " + QueztlVersion.TEXT + "\n" + String.join("", lines);
    }
}
