package io.queztl.api.resource;

import io.queztl.base.json.RecordJson;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A named network. The components are the keys of its file ({@code docs/formats/networks.md}).
 *
 * @param id 64 hexadecimal digits
 * @param subnet its IPv4 addresses, such as {@code 10.89.0.0/24}
 * @param gateway the address of each member's own gateway
 * @param internal its members reach each other, but nothing outside
 * @param labels set by its creator
 */
public record NetworkInfo(
        String id,
        String name,
        Instant created,
        String subnet,
        String gateway,
        boolean internal,
        Map<String, String> labels) {
    /** Copies the labels. */
    public NetworkInfo {
        labels = Map.copyOf(labels);
    }

    /** The JSON object that the command line and REST show. */
    public Map<String, Object> json() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("id", id);
        members.put("name", name);
        members.put("created", created.toString());
        members.put("subnet", subnet);
        members.put("gateway", gateway);
        members.put("internal", internal);
        members.put("labels", new TreeMap<>(labels));
        return members;
    }

    /** The JSON object of {@link #json()}, with the running VMs in the network. */
    public Map<String, Object> json(List<NetworkService.Member> vms) {
        Map<String, Object> members = json();
        members.put("members", vms.stream().map(RecordJson.PLAIN::write).toList());
        return members;
    }
}
