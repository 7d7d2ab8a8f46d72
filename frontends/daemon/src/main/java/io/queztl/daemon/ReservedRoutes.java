package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.VmInfo;
import io.queztl.api.access.Role;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * {@code /v1/reserved}: what {@link HostRule} keeps from operators, so that a client need not offer
 * it. Asking is no refusal, and is not audited.
 */
final class ReservedRoutes {
    private final HostRule host;

    /** Applies the rule to one item. */
    @FunctionalInterface
    private interface Check {
        void of(String key) throws InterruptedException;
    }

    private ReservedRoutes(HostRule host) {
        this.host = host;
    }

    static void addTo(Router router, Node node, Home home) {
        ReservedRoutes all = new ReservedRoutes(new HostRule(node, home));
        router.add(Role.VIEWER, "GET", "/v1/reserved/vms", all::vms);
        router.add(Role.VIEWER, "GET", "/v1/reserved/snapshots", all::snapshots);
        router.add(Role.VIEWER, "GET", "/v1/reserved/groups", all::groups);
    }

    private void vms(Exchange exchange) throws IOException, InterruptedException {
        Node node = exchange.node();
        List<VmInfo> vms =
                exchange.query("vm") instanceof String one
                        ? List.of(node.get(one))
                        : node.list(true);
        respond(
                exchange,
                vms.stream()
                        .filter(vm -> !vm.state().equals(VmInfo.UNKNOWN))
                        .map(VmInfo::key)
                        .toList(),
                vm -> host.checkExisting(node.inspect(vm)));
    }

    private void snapshots(Exchange exchange) throws IOException, InterruptedException {
        Node node = exchange.node();
        respond(
                exchange,
                node.snapshots().list().stream().map(SnapshotInfo::name).toList(),
                name -> host.checkSaved(node.snapshots().inspect(name).spec()));
    }

    private void groups(Exchange exchange) throws IOException, InterruptedException {
        Node node = exchange.node();
        respond(
                exchange,
                node.cluster().status() == null
                        ? List.of()
                        : node.groups().list().stream().map(GroupInfo::name).toList(),
                name -> host.checkGroup(name, node.groups().definition(name).spec()));
    }

    private static void respond(Exchange exchange, List<String> keys, Check check)
            throws IOException, InterruptedException {
        Map<String, String> reasons = new TreeMap<>();
        for (String key : keys) {
            try {
                check.of(key);
            } catch (CommandException e) {
                if (e.code() == ErrorCode.DENIED) {
                    reasons.put(key, String.valueOf(e.getMessage()));
                } else {
                    Log.debug(
                            ReservedRoutes.class,
                            "checking what is damaged, gone or out of reach",
                            e);
                }
            }
        }
        exchange.json(200, reasons);
    }
}
