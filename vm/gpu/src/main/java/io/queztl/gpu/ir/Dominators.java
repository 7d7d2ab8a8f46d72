package io.queztl.gpu.ir;

import static io.queztl.gpu.device.GpuException.require;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The order and the dominator tree of a flow graph whose entry is 0 (Cooper, Harvey and Kennedy, "A
 * Simple, Fast Dominance Algorithm").
 */
public final class Dominators {
    private static final long MOST_STEPS = 200_000_000;

    private final int[][] successors;
    private final int[] order;

    /** By block: its place in the order, or -1 if it cannot be reached. */
    private final int[] place;

    /** By place: the subtree's first number in a walk of the tree, and its size. */
    private final int[] first;

    private final int[] size;

    /** Takes the successors of each block. */
    public Dominators(int[][] successors) {
        this.successors = successors;
        order = reversePostorder(successors);
        place = new int[successors.length];
        Arrays.fill(place, -1);
        for (int i = 0; i < order.length; i++) {
            place[order[i]] = i;
        }
        int[] parent = parents();
        size = new int[order.length];
        Arrays.fill(size, 1);
        for (int i = order.length - 1; i > 0; i--) {
            size[parent[i]] += size[i];
        }
        first = new int[order.length];
        int[] taken = new int[order.length];
        for (int i = 1; i < order.length; i++) {
            first[i] = first[parent[i]] + 1 + taken[parent[i]];
            taken[parent[i]] += size[i];
        }
    }

    /** The reachable blocks in reverse postorder. */
    public int[] order() {
        return order;
    }

    /** Whether the edge between two reachable blocks leads backward in the order. */
    public boolean retreats(int from, int to) {
        return place[to] <= place[from];
    }

    /** Whether every path to the second reachable block passes the first. */
    public boolean dominates(int a, int b) {
        int distance = first[place[b]] - first[place[a]];
        return distance >= 0 && distance < size[place[a]];
    }

    /** Whether any edge leads backward. */
    public boolean hasLoop() {
        return IntStream.of(order)
                .anyMatch(
                        from -> IntStream.of(successors[from]).anyMatch(to -> retreats(from, to)));
    }

    /** Whether each loop has one entry. */
    public boolean reducible() {
        for (int from : order) {
            for (int to : successors[from]) {
                if (retreats(from, to) && !dominates(to, from)) {
                    return false;
                }
            }
        }
        return true;
    }

    private int[] parents() {
        List<int[]> edges = new ArrayList<>();
        for (int from : order) {
            for (int to : successors[from]) {
                edges.add(new int[] {place[from], place[to]});
            }
        }
        edges.sort((a, b) -> a[1] != b[1] ? a[1] - b[1] : b[0] - a[0]);
        int[] parent = new int[order.length];
        Arrays.fill(parent, 1, parent.length, -1);
        long steps = 0;
        for (boolean changed = true; changed; ) {
            changed = false;
            for (int[] edge : edges) {
                int a = edge[0];
                int to = edge[1];
                if (parent[a] < 0 || to == 0) {
                    continue;
                }
                for (int b = parent[to]; b >= 0 && a != b; steps++) {
                    if (a > b) {
                        a = parent[a];
                    } else {
                        b = parent[b];
                    }
                }
                require(++steps < MOST_STEPS, "the control flow is too complex");
                changed |= parent[to] != a;
                parent[to] = a;
            }
        }
        return parent;
    }

    /** Visits the last successor first, so that the first one follows its block in the result. */
    private static int[] reversePostorder(int[][] successors) {
        int count = successors.length;
        int[] result = new int[count];
        int[] stack = new int[count];
        int[] visited = new int[count];
        boolean[] seen = new boolean[count];
        int free = count;
        seen[0] = true;
        for (int depth = 0; depth >= 0; ) {
            int block = stack[depth];
            int[] next = successors[block];
            if (visited[block] == next.length) {
                result[--free] = block;
                depth--;
            } else {
                int to = next[next.length - ++visited[block]];
                if (!seen[to]) {
                    seen[to] = true;
                    stack[++depth] = to;
                }
            }
        }
        return Arrays.copyOfRange(result, free, count);
    }
}
