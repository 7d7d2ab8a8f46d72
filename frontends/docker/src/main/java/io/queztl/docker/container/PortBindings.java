package io.queztl.docker.container;

import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.user.PortForward;
import io.queztl.docker.http.DockerException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Translates {@code PortBindings} and {@code PublishAllPorts} into port forwards. */
record PortBindings(JsonObject host, PortRanges ranges) {
    private static final int MAX_PORT = 65_535;
    private static final Pattern RANGE = Pattern.compile("([0-9]{1,5})(?:-([0-9]{1,5}))?");

    /** One port, or consecutive ones. */
    record Range(int first, int last) {
        /**
         * @param least the lowest valid port
         */
        static Range parse(String text, int least) throws DockerException {
            Matcher range = RANGE.matcher(text);
            if (range.matches()) {
                int first = Integer.parseInt(range.group(1));
                int last = range.group(2) == null ? first : Integer.parseInt(range.group(2));
                if (first >= least && first <= last && last <= MAX_PORT) {
                    return new Range(first, last);
                }
            }
            throw DockerException.invalid(
                    "invalid port specification: \"%s\": expected a port from 1 to %d, or a range."
                            .formatted(text, MAX_PORT));
        }

        int size() {
            return last - first + 1;
        }
    }

    /** Adds {@code /tcp}, which images and clients may omit. */
    static String withProtocol(String port) {
        return port.indexOf('/') < 0 ? port + "/tcp" : port;
    }

    /**
     * The forwards of a container. They listen on 127.0.0.1 unless a binding names an address.
     *
     * @param exposed the container's ports, such as {@code 80/tcp}
     */
    List<PortForward> forwards(Set<String> exposed) throws DockerException {
        JsonObject requested = host.object("PortBindings");
        Map<String, List<JsonObject>> bindings = new HashMap<>();
        for (String port : requested.members().keySet()) {
            bindings.put(withProtocol(port), requested.objects(port));
        }
        List<PortForward> forwards = new ArrayList<>();
        for (String port : exposed) {
            List<JsonObject> ofPort = bindings.getOrDefault(port, List.of());
            for (JsonObject binding : ofPort) {
                forwards.addAll(forwards(binding, port));
            }
            if (ofPort.isEmpty() && host.flag("PublishAllPorts")) {
                forwards.addAll(forwards(JsonObject.of(null), port));
            }
        }
        return forwards;
    }

    private List<PortForward> forwards(JsonObject binding, String port) throws DockerException {
        String[] parts = port.split("/", 2);
        boolean udp = parts[1].equals("udp");
        if (!udp && !parts[1].equals("tcp")) {
            throw DockerException.invalid(
                    "cannot publish port %s: the protocol must be tcp or udp.".formatted(port));
        }
        InetAddress address = address(binding.text("HostIp"));
        String hostPort = binding.text("HostPort");
        Range guest = Range.parse(parts[0], 1);
        Range outside =
                Range.parse(hostPort.isEmpty() ? "0" : hostPort, hostPort.contains("-") ? 1 : 0);
        boolean anyPort = outside.first == 0;
        boolean choice = guest.size() == 1 && outside.size() > 1;
        if (!anyPort && !choice && outside.size() != guest.size()) {
            throw DockerException.invalid(
                    "cannot publish %s on %s: the ranges differ in size."
                            .formatted(port, hostPort));
        }
        List<PortForward> all = new ArrayList<>();
        for (int i = 0; i < Math.max(guest.size(), outside.size()); i++) {
            InetSocketAddress listener =
                    new InetSocketAddress(address, anyPort ? 0 : outside.first + i);
            all.add(new PortForward(udp, listener, choice ? guest.first : guest.first + i));
        }
        return choice ? List.of(ranges.choose(all)) : all;
    }

    private static InetAddress address(String text) throws DockerException {
        try {
            return InetAddress.ofLiteral(text.isEmpty() ? "127.0.0.1" : text);
        } catch (IllegalArgumentException e) {
            throw DockerException.invalid(
                    "invalid host address '%s' in --publish: expected an IP address."
                            .formatted(text));
        }
    }
}
