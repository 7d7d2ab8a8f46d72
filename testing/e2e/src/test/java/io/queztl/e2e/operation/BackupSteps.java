package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** What operators do with backups. A backup is named by its VM, and is the newest or the oldest. */
final class BackupSteps {
    private BackupSteps() {}

    /** A step that uses one backup, and needs it. */
    interface OfBackup extends Step {
        String vm();

        @Override
        Place place();

        boolean oldest();

        void run(Session session, Backup backup) throws IOException, InterruptedException;

        @Override
        default void run(Session session) throws IOException, InterruptedException {
            List<Backup> all = session.model.shelf(place()).of(vm());
            if (!all.isEmpty()) {
                run(session, oldest() ? all.getFirst() : all.getLast());
            }
        }
    }

    private static String path(Session session, Place place, Backup backup, String part) {
        return "/v1/backups/%s%s?place=%s".formatted(backup.name, part, session.location(place));
    }

    record BackUp(String vm, Place place, boolean full) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            Instant begun = Instant.now();
            Object body = Map.of("place", session.location(place), "full", full);
            Reply reply = session.insist(place, Rule.BACKUP_REFUSED, vm.path() + "/backup", body);
            if (reply.ok()) {
                Backup backup = new Backup(reply.result(), vm, begun, begun);
                session.model.shelf(place).backups.put(backup.name, backup);
                session.model.shelf(place).used = true;
                session.outcomes.add(backup.name);
            }
        }
    }

    record Delete(String vm, Place place, boolean oldest) implements OfBackup {
        @Override
        public void run(Session session, Backup backup) throws IOException, InterruptedException {
            if (session.may(Role.ADMIN)) {
                backup.doomed = true;
            }
            session.ask(Role.ADMIN, "DELETE", path(session, place, backup, ""), null);
            session.model.shelf(place).deletion = Instant.now();
        }
    }

    /** Protects a backup, or ends its protection. */
    record Protect(String vm, Place place, boolean oldest) implements OfBackup {
        @Override
        public void run(Session session, Backup backup) throws IOException, InterruptedException {
            boolean protect = !backup.protectedByUser;
            String path = path(session, place, backup, "/protection");
            Reply reply = session.ask(Role.ADMIN, protect ? "PUT" : "DELETE", path, null);
            if (session.may(Role.ADMIN)) {
                backup.protectedByUser = protect && reply.ok();
            }
        }
    }

    record Prune(Place place, Keep keep) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Shelf shelf = session.model.shelf(place);
            if (!shelf.used) {
                return;
            }
            Instant begun = Instant.now();
            Object body = Map.of("place", session.location(place), "keep", keep);
            Reply reply = session.ask(Role.ADMIN, "POST", "/v1/backups/prune", body);
            if (session.may(Role.ADMIN)) {
                Instant date =
                        session.alone ? session.host.now() : session.site.clocks.latest(begun);
                Shelf.Retention retention = new Shelf.Retention(_ -> true, keep, date);
                retention.until = Instant.now();
                shelf.retentions.add(retention);
                shelf.deletion = Instant.now();
                JsonNode deleted = reply.result().path("deleted");
                session.outcomes.add(deleted.toString());
                if (!session.site.storage(place).isReadable()) {
                    shelf.prunedUnseen(deleted.valueStream().map(JsonNode::asString).toList());
                }
            }
        }
    }

    record Verify(Place place) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Shelf shelf = session.model.shelf(place);
            if (shelf.backups.isEmpty()) {
                return;
            }
            Object body = Map.of("place", session.location(place));
            Reply reply = session.insist(place, Rule.BACKUP_DAMAGED, "/v1/backups/verify", body);
            if (!reply.ok() || !session.calm) {
                return;
            }
            List<JsonNode> verified = reply.result().path("backups").valueStream().toList();
            List<JsonNode> damaged = verified.stream().filter(each -> each.has("damaged")).toList();
            Storage storage = session.site.storage(place);
            if (session.isCalm(place) && !damaged.isEmpty()) {
                session.model.violated(Rule.BACKUP_DAMAGED, "verify reports %s", damaged);
            } else if (session.isCalm(place) && shelf.suspect) {
                shelf.suspect = false;
                shelf.repaired = true;
            } else if (!storage.isReadable() && damaged.isEmpty() && session.alone) {
                Set<String> names = new TreeSet<>();
                verified.forEach(each -> names.add(each.path("name").asString()));
                names.remove(storage.spoiledFile().replace(".backup", ""));
                List<String> unread = shelf.lost(names, session.site.clocks.latest(Instant.MIN));
                // Newer backups that are not known yet may have displaced them.
                if (!unread.isEmpty() && shelf.retentions.isEmpty()) {
                    session.model.violated(Rule.DAMAGE_HIDDEN, "verify passes without %s", unread);
                }
            }
        }
    }

    /**
     * Restores a VM.
     *
     * @param name null for its own
     */
    record Restore(String vm, Place place, boolean oldest, @Nullable String name)
            implements OfBackup {
        @Override
        public void run(Session session, Backup backup) throws IOException, InterruptedException {
            new Restoration(session, place).one(backup, name);
        }
    }

    /** Restores one volume under a new name. */
    record RestoreVolume(String vm, Place place, boolean oldest) implements OfBackup {
        @Override
        public void run(Session session, Backup backup) throws IOException, InterruptedException {
            new Restoration(session, place).volume(backup);
        }
    }

    /** Deletes the VMs that have backups in a place, with their volumes, and restores them. */
    record Recover(Place place, boolean together, boolean start) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Map<String, Backup> newest = new TreeMap<>();
            session.model.shelf(place).backups.values().forEach(each -> newest.put(each.vm, each));
            newest.remove(""); // the cluster's
            for (String name : newest.keySet()) {
                if (session.model.named(name) instanceof Vm vm) {
                    Vms.remove(session, vm);
                }
            }
            for (Backup backup : newest.values()) {
                for (Backup.Content content : backup.volumes.values()) {
                    session.ask(Role.ADMIN, "DELETE", "/v1/volumes/" + content.volume().name, null);
                }
            }
            Restoration restoration = new Restoration(session, place);
            if (together && !newest.isEmpty()) {
                restoration.together(List.copyOf(newest.values()), start);
            } else {
                for (Backup backup : newest.values()) {
                    restoration.one(backup, null);
                }
            }
        }
    }
}
