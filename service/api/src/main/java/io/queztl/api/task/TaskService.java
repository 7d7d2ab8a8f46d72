package io.queztl.api.task;

import java.util.List;

/** The tasks that a caller may see: its own, or for an admin all. */
public interface TaskService {
    /**
     * Recent tasks, oldest first.
     *
     * @param silentNodes the members whose tasks are missing
     */
    record Listing(List<TaskInfo> tasks, List<String> silentNodes) {}

    /** Lists those of this daemon. */
    List<TaskInfo> list();

    /** Lists those of the other members of its cluster, which only an admin sees. */
    Listing elsewhere() throws InterruptedException;
}
