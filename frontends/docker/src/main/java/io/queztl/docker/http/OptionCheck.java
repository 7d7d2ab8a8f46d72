package io.queztl.docker.http;

import io.queztl.base.json.JsonObject;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Checks the requests of one route against its rows of the {@link OptionTable}. */
final class OptionCheck {
    /** Further warnings of a request are summed up in one: Node.js takes 16 KiB of headers. */
    static final int MOST_WARNINGS = 24;

    /** How clients write a query parameter that they have not set. */
    private static final Set<String> UNSET =
            Set.of("", "0", "false", "False", "null", "None", "[]", "{}");

    private final Node query = new Node("");
    private final Node body = new Node("");

    /**
     * A request that is not refused.
     *
     * @param body with the names of its fields spelled as in the API's reference
     */
    record Result(Map<String, @Nullable Object> body, List<String> warnings) {}

    /** A field, with the rows for it and the fields within it. */
    private static final class Node {
        private final String name;
        private final List<OptionRule> rules = new ArrayList<>();

        /** Docker reads the names of fields without regard to case, and clients rely on that. */
        private final Map<String, Node> members = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

        Node(String name) {
            this.name = name;
        }
    }

    OptionCheck(List<OptionRule> rules) {
        for (OptionRule rule : rules) {
            Node node = rule.field().startsWith("?") ? query : body;
            for (String name : rule.name().split("\\.", -1)) {
                node = node.members.computeIfAbsent(name, Node::new);
            }
            node.rules.add(rule);
        }
    }

    /** Whether the body of a request is a JSON object with fields. */
    boolean readsBody() {
        return !body.members.isEmpty();
    }

    /**
     * Checks a request.
     *
     * @throws DockerException if a row refuses it
     */
    Result check(Map<String, String> parameters, Map<String, @Nullable Object> fields)
            throws DockerException {
        // Some clients send all their arguments twice: in the query and in the body.
        Map<String, @Nullable Object> asked = new LinkedHashMap<>();
        Map<String, @Nullable Object> own = new LinkedHashMap<>(fields);
        parameters.forEach((name, value) -> {
            Node known = query.members.get(name);
            if (known != null && !body.members.containsKey(name)) {
                own.remove(name);
            }
            if (!UNSET.contains(value) && (known != null || !fields.containsKey(name))) {
                asked.put(name, value);
            }
        });
        Set<String> warnings = new LinkedHashSet<>();
        for (Map.Entry<String, @Nullable Object> each : asked.entrySet()) {
            Node known = query.members.get(each.getKey());
            if (known == null || !known.name.equals(each.getKey())) {
                warn(warnings, unknown("query parameter", each.getKey()));
            } else {
                judge(known, each.getValue(), new JsonObject(asked), warnings);
            }
        }
        return new Result(object(body, "", new JsonObject(own), warnings), List.copyOf(warnings));
    }

    private static Map<String, @Nullable Object> object(
            Node node, String path, JsonObject given, Set<String> warnings) throws DockerException {
        Map<String, @Nullable Object> checked = new LinkedHashMap<>();
        Node any = node.members.get("*");
        for (Map.Entry<String, @Nullable Object> each : given.members().entrySet()) {
            Node member = any == null ? node.members.get(each.getKey()) : any;
            Object value = each.getValue();
            if (member == null) {
                if (JsonObject.isNonZero(value)) {
                    warn(warnings, unknown("field", path + each.getKey()));
                }
                continue;
            }
            String name = any == null ? member.name : each.getKey();
            judge(member, value, given, warnings);
            if (value != null || !checked.containsKey(name)) {
                checked.put(name, within(member, path + name + ".", value, warnings));
            }
        }
        return checked;
    }

    private static @Nullable Object within(
            Node node, String path, @Nullable Object value, Set<String> warnings)
            throws DockerException {
        if (node.members.isEmpty()) {
            return value;
        }
        if (value instanceof List<?> list) {
            List<@Nullable Object> checked = new ArrayList<>();
            for (Object each : list) {
                checked.add(within(node, path, each, warnings));
            }
            return checked;
        }
        return value instanceof Map<?, ?>
                ? object(node, path, JsonObject.of(value), warnings)
                : value;
    }

    private static void judge(
            Node node, @Nullable Object value, JsonObject siblings, Set<String> warnings)
            throws DockerException {
        for (OptionRule rule : node.rules) {
            String objection = rule.objection(value, siblings);
            if (objection != null) {
                if (rule.verdict() == OptionRule.Verdict.REFUSED) {
                    throw new DockerException(DockerException.NOT_IMPLEMENTED, objection);
                }
                warn(warnings, objection);
            }
        }
    }

    private static String unknown(String kind, String name) {
        return "unknown %s '%s' is not applied: check its spelling against version %s of Docker's API."
                .formatted(kind, OptionRule.shortened(name), HttpExchange.VERSION);
    }

    private static void warn(Set<String> warnings, String warning) {
        warnings.add(
                warnings.size() < MOST_WARNINGS
                        ? warning
                        : "further fields are not applied either; correct those above to see them.");
    }
}
