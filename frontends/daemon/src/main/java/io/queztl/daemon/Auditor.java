package io.queztl.daemon;

import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.AuditEntry.Result;
import io.queztl.base.Secret;
import io.queztl.linux.Log;
import io.queztl.linux.Redaction;
import io.queztl.store.access.AuditLog;
import io.queztl.store.access.AuditText;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Writes the audit log, and keeps clients from filling the disk with it. Thread-safe. */
final class Auditor {
    /** How many refusals of one token are recorded in an hour. Unknown clients count as one. */
    static final int MAX_REFUSALS = 500;

    private static final int MAX_SEARCHED = 8192;

    /** The form of all tokens, including those of seeds. */
    private static final Pattern TOKEN = Pattern.compile("\\p{Alnum}{32,128}");

    private final AuditLog log;
    private final Predicate<Secret> isToken;

    // guarded by this
    private final Map<String, Integer> refusals = new HashMap<>();
    private long hourBegun = System.nanoTime();

    /**
     * @param isToken recognizes a token that a client has put where a name or an argument belongs
     */
    Auditor(AuditLog log, Predicate<Secret> isToken) {
        this.log = log;
        this.isToken = isToken;
    }

    void done(Caller caller, String action, String subject) {
        write(caller, action, subject, Result.DONE, null);
    }

    /** Records a failure or a refusal. */
    void failed(Caller caller, String action, String subject, Throwable failure) {
        Problem problem = Problem.of(failure);
        if (problem.status() != 401 && problem.status() != 403) {
            write(
                    caller,
                    action,
                    subject,
                    Result.FAILED,
                    failure instanceof InterruptedException
                            ? "the client has left; the operation may continue."
                            : problem.getMessage());
            return;
        }
        int count = countRefusal(caller);
        if (count <= MAX_REFUSALS) {
            write(
                    caller,
                    action,
                    subject,
                    Result.REFUSED,
                    count < MAX_REFUSALS
                            ? problem.getMessage()
                            : "too many refusals; those of this caller are not recorded for up to an hour.");
        }
    }

    private synchronized int countRefusal(Caller caller) {
        if (System.nanoTime() - hourBegun > TimeUnit.HOURS.toNanos(1)) {
            hourBegun = System.nanoTime();
            refusals.clear();
        }
        return refusals.merge(caller.name(), 1, Integer::sum);
    }

    private void write(
            Caller caller, String action, String subject, Result result, @Nullable String message) {
        AuditEntry entry =
                new AuditEntry(
                        Instant.now().truncatedTo(ChronoUnit.MILLIS),
                        caller.name(),
                        caller.from(),
                        action,
                        AuditText.printable(withoutSecrets(subject)),
                        result,
                        message == null ? null : AuditText.printable(withoutSecrets(message)),
                        null);
        try {
            log.append(entry);
        } catch (IOException e) {
            // On a full disk, an admin must still be able to delete things.
            Log.error(
                    Auditor.class,
                    "cannot write the audit log (%s): %s".formatted(e.getMessage(), entry),
                    null);
        }
    }

    private String withoutSecrets(String text) {
        // Only the start is recorded, so a long text must not cost much.
        String start = text.substring(0, Math.min(text.length(), MAX_SEARCHED));
        return TOKEN.matcher(Redaction.apply(start))
                .replaceAll(word ->
                        isToken.test(Secret.of(word.group())) ? Secret.HIDDEN : word.group());
    }
}
