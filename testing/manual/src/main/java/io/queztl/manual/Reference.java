package io.queztl.manual;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Writes the generated pages of the checkout in the working directory, or checks them. */
public final class Reference {
    private Reference() {}

    /**
     * Exits with status 1 if it finds a problem.
     *
     * @param arguments {@code --check} reports outdated pages instead of writing them
     */
    public static void main(String... arguments) throws IOException {
        Path checkout = Path.of("");
        String scratch = checkout.resolve("target/reference").toAbsolutePath().toString();
        Home home = new Home(Map.of("HOME", scratch, "XDG_RUNTIME_DIR", scratch));
        Variables variables = new Variables(checkout);

        Pages pages = new Pages(checkout.resolve("docs/reference"));
        CommandPages.addTo(pages, home);
        pages.complete("rest.md", "openapi.json", RestPage.of(checkout));
        pages.complete("variables.md", Variables.LIST, variables.page());
        pages.complete(
                "exit-statuses.md", "ExitStatus and ErrorCode", Tables.exitStatuses(checkout));
        pages.complete("metrics.md", "Metric", Tables.metrics());
        pages.complete("combinations.md", "Policy", Tables.combinations());
        pages.complete("docker-api.md", "DockerService.routes", DockerPages.requests(home));
        pages.complete("docker-options.md", "options.txt", DockerPages.options());
        pages.complete("java-api.md", "the libraries' Javadoc", JavaApiPage.of(checkout));

        List<String> problems = new ArrayList<>(variables.problems());
        if (List.of(arguments).contains("--check")) {
            for (Path page : pages.outdated()) {
                problems.add(page + " differs from the code; run './dev docs'.");
            }
        } else {
            pages.write();
        }
        problems.forEach(problem -> System.err.println("dev: " + problem));
        System.exit(problems.isEmpty() ? 0 : 1);
    }
}
