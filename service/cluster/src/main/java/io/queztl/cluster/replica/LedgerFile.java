package io.queztl.cluster.replica;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A member's last known ledger on its disk. With it the daemon starts without a quorum, and knows
 * whom to trust. Thread-safe.
 */
public final class LedgerFile {
    private final Path file;
    private final LedgerFormat format;
    private long saved;

    /** Returns the file in a node's cluster folder. */
    public LedgerFile(Path folder, LedgerFormat format) {
        this.file = folder.resolve("state.json");
        this.format = format;
    }

    /**
     * Reads the ledger.
     *
     * @throws CommandException if the file is missing, damaged or too new
     */
    public synchronized Ledger read() {
        try {
            Ledger ledger = format.readLedger(Files.readString(file));
            saved = ledger.position();
            return ledger;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read %s: %s; restore it, or run 'queztl cluster leave --force' and join again."
                            .formatted(file, Reasons.of(e)),
                    e);
        }
    }

    /** Writes a ledger durably, unless the file has that or a newer one. */
    public synchronized void save(Ledger ledger) throws IOException {
        if (ledger.position() > saved) {
            DurableFiles.write(file, format.write(ledger));
            saved = ledger.position();
        }
    }
}
