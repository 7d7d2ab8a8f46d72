package io.queztl.cli;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/** Extracts the licence and notice files of the jars in a package. */
public final class BundledLicenses {
    private static final Pattern LICENSE =
            Pattern.compile("(?i)(?!.*\\.class$)[\\w.-]*(license|notice)[\\w.-]*");

    private BundledLicenses() {}

    /**
     * Extracts the files, and fails if the list in {@code README.md} lacks a library.
     *
     * @param arguments the folder of the jars, and that of the licences
     */
    public static void main(String... arguments) throws IOException {
        Path licenses = Path.of(arguments[1]);
        String list = Files.readString(licenses.resolve("README.md"));
        try (Stream<Path> files = Files.walk(Path.of(arguments[0]))) {
            for (Path jar : files.filter(file -> file.toString().endsWith(".jar")).toList()) {
                String library = String.valueOf(jar.getFileName()).replaceFirst("\\.jar$", "");
                if (!list.contains("| `" + library.substring(0, library.indexOf('-') + 1))) {
                    throw new IOException(
                            "licenses/README.md does not list %s; add it with its licence."
                                    .formatted(library));
                }
                extract(jar, licenses.resolve(library));
            }
        }
    }

    /**
     * Returns where a file goes. A jar with web pages has one of the same name for each library.
     */
    private static Path target(Path folder, ZipEntry entry, String name) throws IOException {
        String[] path = entry.getName().split("/", -1);
        String parent = path.length > 1 ? path[path.length - 2] : "";
        boolean ofTheJar = parent.equals("META-INF") || !parent.matches("\\w[\\w.-]*");
        return Files.createDirectories(ofTheJar ? folder : folder.resolve(parent)).resolve(name);
    }

    private static void extract(Path jar, Path folder) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            for (ZipEntry entry : zip.stream().toList()) {
                String name = entry.getName().substring(entry.getName().lastIndexOf('/') + 1);
                if (LICENSE.matcher(name).matches()) {
                    try (InputStream in = zip.getInputStream(entry)) {
                        Files.copy(in, target(folder, entry, name));
                    }
                }
            }
        }
    }
}
