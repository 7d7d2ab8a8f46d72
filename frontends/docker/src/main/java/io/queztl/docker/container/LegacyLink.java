package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.network.Networks;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** A {@code --link} in the default network, which also describes its target in variables. */
record LegacyLink(Container target, String alias) {
    /** Parses {@code CONTAINER[:ALIAS]}; that container must exist. */
    static LegacyLink of(String text, SharedNetwork.Others others) throws DockerException {
        String[] parts = text.split(":", 2);
        return new LegacyLink(
                others.get(parts[0]), parts[parts.length - 1].replaceFirst(".*/", ""));
    }

    /**
     * Returns the variables, with the address that the target has now.
     *
     * @param owner the name of the container that gets them
     */
    Map<String, String> variables(String owner, Networks networks) {
        String prefix = alias.toUpperCase(Locale.ROOT).replace('-', '_');
        String address = networks.address(NetworkInfo.DEFAULT, target.vm());
        String host = address.isEmpty() ? alias : address;
        Map<String, String> all = new LinkedHashMap<>();
        all.put(prefix + "_NAME", (owner.isEmpty() ? "" : "/" + owner) + "/" + alias);
        List<String[]> ports =
                target.config().object("ExposedPorts").names().stream()
                        .filter(port -> port.matches("[0-9]{1,5}/[a-z]+"))
                        .map(port -> port.split("/", 2))
                        .sorted(Comparator.comparing(port -> Integer.valueOf(port[0])))
                        .toList();
        for (String[] port : ports) {
            String url = "%s://%s:%s".formatted(port[1], host, port[0]);
            String name =
                    "%s_PORT_%s_%s".formatted(prefix, port[0], port[1].toUpperCase(Locale.ROOT));
            all.putIfAbsent(prefix + "_PORT", url);
            all.put(name, url);
            all.put(name + "_ADDR", host);
            all.put(name + "_PORT", port[0]);
            all.put(name + "_PROTO", port[1]);
        }
        for (String variable : target.config().textOrTexts("Env")) {
            String[] parts = variable.split("=", 2);
            if (parts.length == 2 && !parts[0].matches("HOME|PATH")) {
                all.put(prefix + "_ENV_" + parts[0], parts[1]);
            }
        }
        return all;
    }
}
