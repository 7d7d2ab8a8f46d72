package io.queztl.devices.share;

import java.security.SecureRandom;
import java.util.Arrays;

/**
 * The numbers by which a guest names files, each with its {@link PathTree} node and one more value
 * (9P: the user; FUSE: the lookup count). A hash table of plain numbers (open addressing, linear
 * probes), because there may be millions.
 */
public final class NumberTable {
    private static final int FIRST = 64;

    /** Odd and unknown to the client, so that it cannot choose numbers that collide. */
    private final int spread = new SecureRandom().nextInt() | 1;

    private int[] numbers = new int[FIRST];
    private int[] nodes = emptied(FIRST); // -1 where a slot is free
    private int[] values = new int[FIRST];
    private int size;

    /** An empty table. */
    public NumberTable() {}

    private static int[] emptied(int length) {
        int[] nodes = new int[length];
        Arrays.fill(nodes, -1);
        return nodes;
    }

    /** How many numbers there are. */
    public int size() {
        return size;
    }

    private int home(int number) {
        int mixed = number * spread;
        return (mixed ^ mixed >>> 15) * 0x2c1b_3c6d
                >>> Integer.numberOfLeadingZeros(nodes.length - 1);
    }

    /** Where a number is, or where it would go. */
    private int slot(int number) {
        int at = home(number);
        while (nodes[at] >= 0 && numbers[at] != number) {
            at = at + 1 & nodes.length - 1;
        }
        return at;
    }

    /** The node of a number, or -1 if it is not in the table. */
    public int node(int number) {
        return nodes[slot(number)];
    }

    /** The value of a number that is in the table. */
    public int value(int number) {
        return values[slot(number)];
    }

    /** Adds a number, or replaces its node and value. */
    public void put(int number, int node, int value) {
        int at = slot(number);
        if (nodes[at] < 0 && ++size > nodes.length / 3 * 2) {
            grow();
            at = slot(number);
        }
        numbers[at] = number;
        nodes[at] = node;
        values[at] = value;
    }

    private void grow() {
        int[] oldNumbers = numbers;
        int[] oldNodes = nodes;
        int[] oldValues = values;
        int length = oldNodes.length * 2;
        numbers = new int[length];
        nodes = emptied(length);
        values = new int[length];
        for (int i = 0; i < oldNodes.length; i++) {
            if (oldNodes[i] >= 0) {
                int at = slot(oldNumbers[i]);
                numbers[at] = oldNumbers[i];
                nodes[at] = oldNodes[i];
                values[at] = oldValues[i];
            }
        }
    }

    /** Removes a number that is in the table. */
    public void remove(int number) {
        int hole = slot(number);
        size--;
        // Those behind move up where that brings them nearer to their home.
        int mask = nodes.length - 1;
        for (int at = hole + 1 & mask; nodes[at] >= 0; at = at + 1 & mask) {
            int home = home(numbers[at]);
            if ((at - home & mask) >= (at - hole & mask)) {
                numbers[hole] = numbers[at];
                nodes[hole] = nodes[at];
                values[hole] = values[at];
                hole = at;
            }
        }
        nodes[hole] = -1;
    }

    /** All numbers, in no order. */
    public int[] numbers() {
        int[] all = new int[size];
        int n = 0;
        for (int i = 0; i < nodes.length; i++) {
            if (nodes[i] >= 0) {
                all[n++] = numbers[i];
            }
        }
        return all;
    }
}
