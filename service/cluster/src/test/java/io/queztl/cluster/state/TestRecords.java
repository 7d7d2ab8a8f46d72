package io.queztl.cluster.state;

/** Records for tests in which only a VM's name and node matter. */
public final class TestRecords {
    private TestRecords() {}

    /** Returns the record of a small VM. */
    public static VmRecord vm(String id, String name, String node) {
        return new VmRecord(id, name, node, 1, 1, 1 << 20, "{}", null);
    }
}
