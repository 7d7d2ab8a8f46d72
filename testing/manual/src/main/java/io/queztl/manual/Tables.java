package io.queztl.manual;

import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.NewClassTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.Policy;
import io.queztl.daemon.Metric;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/** The pages that consist of one table. */
final class Tables {
    /** The first file that has a status describes it. */
    private static final List<String> STATUSES =
            List.of(
                    "service/runner/src/main/java/io/queztl/runner/ExitStatus.java",
                    "service/base/src/main/java/io/queztl/base/ErrorCode.java");

    private Tables() {}

    static Markdown exitStatuses(Path checkout) throws IOException {
        Map<Integer, List<String>> rows = new TreeMap<>();
        for (Declaration type :
                Declaration.parse(STATUSES.stream().map(checkout::resolve).toList())) {
            for (Declaration member : type.members()) {
                if (member.tree() instanceof VariableTree constant
                        && constant.getInitializer() instanceof Tree value) {
                    int status = status(value);
                    rows.putIfAbsent(status, List.of(String.valueOf(status), member.comment()));
                }
            }
        }
        return table(List.of("status", "meaning"), List.copyOf(rows.values()));
    }

    private static int status(Tree initializer) {
        return initializer instanceof NewClassTree constant
                ? status(constant.getArguments().getFirst())
                : (Integer) ((LiteralTree) initializer).getValue();
    }

    static Markdown metrics() {
        List<List<String>> rows = new ArrayList<>();
        for (Metric metric : Metric.values()) {
            rows.add(
                    List.of(
                            Markdown.code(metric.exposedName()),
                            Markdown.plain(metric.help()),
                            metric.type().name().toLowerCase(Locale.ROOT),
                            Markdown.codes(metric.labels())));
        }
        return table(List.of("metric", "value", "type", "labels"), rows);
    }

    static Markdown combinations() {
        return table(
                row("the VM has", Tables::column),
                Stream.of(Need.Kind.values())
                        .map(kind -> row(kind.title(), action -> cell(kind, action)))
                        .toList());
    }

    private static List<String> row(String first, Function<Action, String> cell) {
        return Stream.concat(Stream.of(first), Stream.of(Action.values()).map(cell)).toList();
    }

    private static String column(Action action) {
        return switch (action) {
            case SNAPSHOT -> "`snapshot`";
            case FORK -> "`fork`";
            case IMPORT -> "import";
            case PLACE -> "scheduler";
            case SEND -> "`--node`";
            case UPGRADE -> "upgrade";
            case MIGRATE -> "`migrate`";
            case FAIL_OVER -> "`--ha`";
            case GROUP -> "group";
            case DISTRIBUTE -> "`--nodes`";
            case USE_KVM -> "KVM";
            case BACK_UP -> "`backup`";
        };
    }

    private static String cell(Need.Kind kind, Action action) {
        return switch (Policy.of(kind, action)) {
            case YES -> "yes";
            case COPY -> "copied";
            case WARN -> "warning";
            case ASK ->
                    switch (action) {
                        case IMPORT -> "`--host-access`";
                        case MIGRATE -> "`--shared`";
                        default -> "`--ha=unfenced`";
                    };
            case RUNNING -> "if running";
            case STOPPED -> "if stopped";
            case NO -> "**no**";
        };
    }

    private static Markdown table(List<String> heads, List<List<String>> rows) {
        Markdown page = new Markdown();
        page.table(heads, rows);
        return page;
    }
}
