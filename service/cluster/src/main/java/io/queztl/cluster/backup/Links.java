package io.queztl.cluster.backup;

import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Makes a restored VM's references to other VMs lead to those that are restored with it. */
final class Links {
    private static final Pattern ADDRESS = Pattern.compile("\\d+(\\.\\d+){3}");

    private Links() {}

    /**
     * Edits a VM's description.
     *
     * @param ids the new ids of the restored VMs, by their former ones
     * @return the names of its links that lead to other VMs than these
     */
    static Set<String> follow(JsonEdit spec, Map<String, String> ids) {
        ids.forEach((old, id) -> spec.rename(old, id, "guest", "surroundings", "relay", "ports"));
        Set<String> aliases = new TreeSet<>();
        Set<String> outside = new TreeSet<>();
        spec.editMembers(
                (alias, target) -> {
                    // The target is the start of an id, or else a name that no VM had.
                    String start = target.toString();
                    aliases.add(alias);
                    for (Map.Entry<String, String> each : ids.entrySet()) {
                        if (start.length() >= 12 && each.getKey().startsWith(start)) {

                            return each.getValue().substring(0, start.length());
                        }
                    }
                    outside.add(alias);
                    return target;
                },
                "devices",
                "link",
                "networks",
                "links");
        aliases.forEach(alias -> nameInVariables(spec, alias));
        return outside;
    }

    /** Docker's variables for a link have the address that its target had. */
    private static void nameInVariables(JsonEdit spec, String alias) {
        String names =
                Pattern.quote(alias.toUpperCase(Locale.ROOT).replace('-', '_'))
                        + "_PORT(_\\d+_[A-Z]+(_ADDR)?)?";
        spec.editMembers(
                (name, value) ->
                        name.matches(names)
                                ? ADDRESS.matcher(value.toString())
                                        .replaceFirst(Matcher.quoteReplacement(alias))
                                : value,
                "guest",
                "changes",
                "environment");
    }
}
