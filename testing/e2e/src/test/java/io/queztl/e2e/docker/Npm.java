package io.queztl.e2e.docker;

import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;

/** Installs packages for Node.js. */
public final class Npm {
    private Npm() {}

    /** Creates a project with one package, such as {@code name@1.2.3}. */
    public static Path project(Path folder, String release) throws Exception {
        Prerequisites.require(Files.exists(Tool.find("npm")), "npm is not installed");
        Path project = Files.createDirectory(folder.resolve("project"));
        Files.writeString(project.resolve("package.json"), "{\"engines\": {\"node\": \">=26\"}}");
        Tool.run(
                new ProcessBuilder(
                                "npm",
                                "install",
                                "--ignore-scripts",
                                "--no-audit",
                                "--engine-strict",
                                release)
                        .directory(project.toFile()));
        return project;
    }
}
