package io.queztl.cluster.replica;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What brings another member's copy up to date: the entries that it lacks or, if these are no
 * longer in memory, the whole ledger.
 *
 * @param from the position at which the first entry applies
 */
public record Update(long from, List<Entry> entries, @Nullable Ledger ledger) {}
