package io.queztl.bench;

import java.util.Locale;

/** What runs the large programs: a column of their table. */
enum Platform {
    HOST,
    TCG,
    GVISOR,
    QUEZTL;

    /** Its name in tables and options. */
    String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
