package io.queztl.cluster.state;

/**
 * An entry of the replicated log. Each is a record of plain data, and its simple name, which is
 * unique among all changes, is its type in the log.
 */
public sealed interface Change
        permits MemberChange,
                VmChange,
                MigrationChange,
                NetworkChange,
                SettingChange,
                TokenChange,
                BackupChange,
                FailoverChange,
                CheckpointChange,
                GroupChange,
                VolumeChange {
    /**
     * Returns the next state. Every member computes it, so it depends on nothing but the change and
     * the state.
     *
     * @throws CommandException to refuse the change; the state then stays as it is
     */
    ClusterState apply(ClusterState state);

    /**
     * Returns the state version that introduced this change, or last altered what it does. It is
     * refused until every member supports that version.
     */
    default int version() {
        return 1;
    }
}
