package io.queztl.daemon;

import java.util.ArrayList;
import java.util.List;

/** Names a route in the audit log, for a request that is refused before it calls a service. */
final class RouteAction {
    private RouteAction() {}

    /**
     * Returns a name such as {@code vm.stop} or {@code volume.remove}.
     *
     * @param path as {@link Router#add} takes it
     */
    static String of(String method, String path) {
        List<String> words =
                new ArrayList<>(List.of(path.replaceFirst("^/(v1/)?", "").split("/", -1)));
        boolean ofOne = words.getLast().startsWith("{");
        words.removeIf(word -> word.startsWith("{"));
        boolean hasVerb = words.size() > 1 && !ofOne;
        boolean plural = words.getFirst().endsWith("s");
        words.set(0, words.getFirst().replaceFirst("(?<!metric)s$", ""));
        switch (method) {
            case "DELETE" -> words.add("remove");
            case "PATCH" -> words.add("update");
            case "PUT" -> words.add("set");
            case "POST" -> {
                if (!hasVerb) {
                    words.add(plural ? "create" : "open");
                }
            }
            default -> {
                if (!hasVerb) {
                    words.add(ofOne ? "inspect" : "read");
                }
            }
        }
        return String.join(".", words);
    }
}
