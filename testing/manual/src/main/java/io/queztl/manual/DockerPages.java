package io.queztl.manual;

import static io.queztl.manual.Markdown.code;

import io.queztl.base.files.Home;
import io.queztl.docker.DockerService;
import io.queztl.docker.http.OptionRule;
import io.queztl.docker.http.OptionTable;
import io.queztl.docker.http.Routes;
import io.queztl.node.LocalNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The requests of Docker's API, and the options that the engine does not apply. */
final class DockerPages {
    private record Outcome(String result, String advice) {}

    private DockerPages() {}

    static Markdown requests(Home home) {
        List<String> served = new ArrayList<>();
        List<List<String>> refused = new ArrayList<>();
        for (Routes.Route route : DockerService.routes(new LocalNode(home)).all()) {
            String request = code(route.method() + " " + route.path().replace("*}", "}"));
            if (route.refusal() instanceof String message) {
                refused.add(List.of(request, message));
            } else {
                served.add(request);
            }
        }
        Markdown page = new Markdown();
        page.heading(2, "Refused requests");
        page.table(List.of("request", "message"), refused);
        page.heading(2, "Served requests");
        page.list(served);
        return page;
    }

    static Markdown options() {
        Markdown page = new Markdown();
        for (String route : OptionTable.ENGINE.routes()) {
            List<List<String>> rows = rows(OptionTable.ENGINE.rules(route));
            if (!rows.isEmpty()) {
                page.heading(2, code(route));
                page.table(List.of("option (field)", "result", "why, and what to do"), rows);
            }
        }
        return page;
    }

    /** Options with the same outcome share a row. */
    private static List<List<String>> rows(List<OptionRule> rules) {
        Map<Outcome, String> options = new LinkedHashMap<>();
        for (OptionRule rule : rules) {
            if (rule.verdict() != OptionRule.Verdict.APPLIED) {
                String result = rule.verdict() == OptionRule.Verdict.WARNED ? "warning" : "refused";
                options.merge(
                        new Outcome(result, rule.advice()),
                        describe(rule),
                        (first, second) -> first + "<br>" + second);
            }
        }
        List<List<String>> rows = new ArrayList<>();
        options.forEach((key, names) -> rows.add(List.of(names, key.result(), key.advice())));
        return rows;
    }

    private static String describe(OptionRule rule) {
        String name = Markdown.plain(rule.name());
        String subject =
                rule.option().isEmpty() ? name : "`%s` (%s)".formatted(rule.option(), name);
        List<String> when = rule.when();
        if (when.isEmpty()) {
            return subject;
        }
        String rest = Markdown.codes(when.subList(1, when.size()));
        return switch (when.getFirst()) {
            case "not" -> subject + " other than " + rest;
            case "without" -> subject + " without " + rest;
            default -> subject + " with " + Markdown.codes(when);
        };
    }
}
