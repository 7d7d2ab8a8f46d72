package io.queztl.cluster.state;

import io.queztl.api.spec.NodeLabels;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A change of the {@link Settings}. */
public sealed interface SettingChange extends Change {
    @Override
    default int version() {
        return 2;
    }

    /**
     * Sets a {@link Setting}.
     *
     * @param value null for its default
     */
    record Configure(String key, @Nullable String value) implements SettingChange {
        @Override
        public int version() {
            return Setting.of(key).version();
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Setting setting = Setting.of(key);
            return state.withSettings(
                    state.settings()
                            .withValue(setting, value == null ? null : setting.parse(value)));
        }
    }

    /** Removes labels from a member, and then sets others. */
    record LabelNode(String node, Map<String, String> set, List<String> remove)
            implements SettingChange {
        private static final int MAX_LABELS = 64;

        @Override
        public ClusterState apply(ClusterState state) {
            state.member(node);
            Map<String, String> labels = new HashMap<>(state.settings().labels(node));
            for (String key : new LinkedHashSet<>(remove)) {
                if (labels.remove(key) == null) {
                    throw new CommandException(
                            ErrorCode.NOT_FOUND,
                            "node '%s' has no label '%s'; 'queztl cluster label %s' lists its labels."
                                    .formatted(node, key, node));
                }
            }
            new TreeMap<>(set).forEach(NodeLabels::check);
            labels.putAll(set);
            if (labels.size() > MAX_LABELS) {
                throw CommandException.usage(
                        "a node can have at most %d labels; remove some.".formatted(MAX_LABELS));
            }
            return state.withSettings(state.settings().withLabels(node, labels));
        }
    }
}
