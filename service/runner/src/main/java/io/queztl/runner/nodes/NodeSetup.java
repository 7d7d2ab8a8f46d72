package io.queztl.runner.nodes;

import io.queztl.api.cluster.NodeLending;
import io.queztl.api.spec.NodeLayout;
import io.queztl.dsm.NodePlan;
import java.util.List;

/**
 * What the first node of a distributed VM tells each other one.
 *
 * @param self the receiver's number
 * @param loans where the nodes from 1 on listen
 */
public record NodeSetup(
        int self, NodePlan plan, List<NodeLending.Loan> loans, NodeLayout.Transport transport) {}
