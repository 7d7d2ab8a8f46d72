package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.store.network.NetworkStore;
import io.queztl.vmm.config.NetConfig;
import org.jspecify.annotations.Nullable;

/** Network interfaces as people ask for them: by a kind, or by the name of a network. */
public final class NetOptions {
    private NetOptions() {}

    /**
     * Reads one.
     *
     * @param text as {@link NetConfig#SYNTAX} has it
     * @return null for none
     * @throws CommandException if there is no such network
     */
    public static @Nullable NetConfig parse(String text) {
        Home home = Home.current();
        String name = text.split(",", 2)[0];
        if (NetworkStore.isName(name)) {
            if (NetworkStore.of(home).find(name) == null) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "there is no network '%s'; 'queztl network create %s' makes it, and --net takes %s, too."
                                .formatted(name, name, NetConfig.KINDS));
            }
            return NetConfig.named(text);
        }
        return NetConfig.parse(text, () -> RuntimeFolder.of(home).path().resolve("switches"));
    }
}
