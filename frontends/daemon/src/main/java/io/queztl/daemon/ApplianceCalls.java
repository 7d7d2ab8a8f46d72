package io.queztl.daemon;

import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.appliance.ApplianceStatus;
import io.queztl.api.appliance.CommandOutput;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.cluster.member.Cluster;
import io.queztl.node.appliance.Maintenance;
import io.queztl.node.appliance.SystemRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Passes the calls for an appliance's system to that of this machine, or to another member. */
final class ApplianceCalls implements ApplianceService {
    /** A node that writes an update may be slow to answer. */
    private static final Duration SILENCE = Duration.ofMinutes(1);

    private final @Nullable Appliance appliance;
    private final DaemonPart part;

    ApplianceCalls(@Nullable Appliance appliance, DaemonPart part) {
        this.appliance = appliance;
        this.part = part;
    }

    private Appliance own() {
        if (appliance == null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the node is no appliance; manage it with its own system's tools.");
        }
        return appliance;
    }

    private String self() throws IOException {
        return part.cluster() instanceof Cluster cluster ? cluster.self() : own().name();
    }

    /** Returns null for this node. */
    private @Nullable ApplianceService other(@Nullable String node) throws IOException {
        if (node == null || node.equals(self())) {
            return null;
        }
        if (part.cluster() instanceof Cluster cluster && part.state().members().containsKey(node)) {
            return cluster.peers().service(node, ApplianceService.class, SILENCE);
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND,
                "there is no node '%s'; 'queztl appliance status' lists the nodes."
                        .formatted(node));
    }

    @Override
    public ApplianceStatus status(@Nullable String node) throws IOException {
        if (other(node) instanceof ApplianceService peer) {
            return peer.status(null);
        }
        Map<String, String> facts = new HashMap<>();
        for (String line : SystemRequest.call(own().socket(), "status")) {
            String[] parts = line.split("=", 2);
            if (parts.length == 2 && !parts[1].isEmpty()) {
                facts.put(parts[0], parts[1]);
            }
        }
        String version = facts.getOrDefault("version", "");
        boolean trial = version.equals(facts.get("tried"));
        return new ApplianceStatus(
                self(),
                version,
                facts.getOrDefault("boot", ""),
                own().state(),
                trial,
                facts.get("next"),
                trial ? null : facts.get("tried"),
                QueztlVersion.TEXT);
    }

    @Override
    public VmStream openUpdate(@Nullable String node) throws IOException {
        return other(node) instanceof ApplianceService peer
                ? peer.openUpdate(null)
                : SystemRequest.open(own().socket(), "update");
    }

    @Override
    public List<String> log(@Nullable String node) throws IOException {
        return other(node) instanceof ApplianceService peer
                ? peer.log(null)
                : SystemRequest.call(own().socket(), "log");
    }

    @Override
    public CommandOutput maintain(@Nullable String node, List<String> arguments)
            throws IOException, InterruptedException {
        return other(node) instanceof ApplianceService peer
                ? peer.maintain(null, arguments)
                : Maintenance.run(own().home(), arguments);
    }

    @Override
    public void reboot(@Nullable String node) throws IOException {
        if (other(node) instanceof ApplianceService peer) {
            peer.reboot(null);
        } else {
            SystemRequest.call(own().socket(), "reboot");
        }
    }

    @Override
    public void powerOff(@Nullable String node) throws IOException {
        if (other(node) instanceof ApplianceService peer) {
            peer.powerOff(null);
        } else {
            SystemRequest.call(own().socket(), "poweroff");
        }
    }
}
