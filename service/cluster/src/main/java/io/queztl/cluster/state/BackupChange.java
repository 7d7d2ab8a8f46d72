package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.store.backup.ScheduleBook.Entry;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A change of the schedules or places of backups. None has a place's secrets. */
public sealed interface BackupChange extends Change {
    /** The state version that introduced them. */
    int VERSION = 5;

    @Override
    default int version() {
        return VERSION;
    }

    @Override
    default ClusterState apply(ClusterState state) {
        return state.withSettings(edit(state.settings()));
    }

    /** Returns the next settings. */
    Settings edit(Settings settings);

    /**
     * Creates, changes or removes a schedule.
     *
     * @param after the change that it follows; empty if the name is new
     */
    record SetSchedule(String name, String after, Entry entry) implements BackupChange {
        /** Leaves the secrets out. */
        public SetSchedule {
            entry = entry.withoutSecrets();
        }

        @Override
        public Settings edit(Settings settings) {
            if (!after.equals(
                    settings.schedules().get(name) instanceof Entry last ? last.change() : "")) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "another command has changed schedule '%s'; try again.".formatted(name));
            }
            return settings.withSchedule(name, entry);
        }
    }

    /**
     * Adds a schedule that a member had before it joined or was upgraded. If a different schedule
     * has its name, it gets a longer one.
     */
    record AdoptSchedule(String name, Entry entry) implements BackupChange {
        /** Leaves the secrets out. */
        public AdoptSchedule {
            entry = entry.withoutSecrets();
        }

        @Override
        public Settings edit(Settings settings) {
            if (!(settings.schedules().get(name) instanceof Entry known)) {
                return settings.withSchedule(name, entry);
            }
            if (Objects.equals(known.id(), entry.id())) {
                return entry.supersedes(known) ? settings.withSchedule(name, entry) : settings;
            }
            if (entry.plan() == null) {
                return settings;
            }
            if (known.plan() == null) {
                return settings.withSchedule(name, entry);
            }
            String other = "%.55s-%.8s".formatted(name, entry.change());
            return settings.schedules().containsKey(other)
                    ? settings
                    : settings.withSchedule(other, entry);
        }
    }

    /** Records that the place with a key has existed. */
    record RememberPlace(String place) implements BackupChange {
        @Override
        public Settings edit(Settings settings) {
            return settings.withPlace(place, new PlaceUse(true, settings.place(place).creator()));
        }
    }

    /**
     * Passes the right to create a place on. It has no effect unless {@code from} has that right.
     *
     * @param from null for no member, like {@code to}
     */
    record PassPlace(String place, @Nullable String from, @Nullable String to)
            implements BackupChange {
        @Override
        public Settings edit(Settings settings) {
            PlaceUse use = settings.place(place);
            return Objects.equals(use.creator(), from)
                    ? settings.withPlace(place, new PlaceUse(use.used(), to))
                    : settings;
        }
    }
}
