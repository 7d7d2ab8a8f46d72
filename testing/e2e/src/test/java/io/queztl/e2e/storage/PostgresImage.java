package io.queztl.e2e.storage;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.docker.ComposeFixture;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.oci.ImageStore;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** An image with Debian's PostgreSQL, whose data is in {@code /data}. */
public final class PostgresImage {
    /** A script that creates the database once, and serves any client. */
    public static final String SERVER =
            """
            [ -e $PGDATA/PG_VERSION ] || {
                install -d -o postgres $PGDATA; setpriv --reuid=postgres initdb -N
                echo host all all all trust >>$PGDATA/pg_hba.conf; sync
            }
            rm -f $PGDATA/postmaster.pid /tmp/.s.PGSQL.*
            exec setpriv --reuid=postgres postgres -k /tmp -h '*'
            """;

    private static final String NAME = "localhost/db:1";

    /** Leaves out half of the archive, since a cluster copies the image after each failover. */
    private static final String REDUCE =
            """
            tar --delete --wildcards './usr/lib/python3*' './usr/bin/python3*' './usr/lib/*/perl' ./usr/share/perl \\
                './usr/lib/*/libz3.*' './usr/lib/*/*.a' './usr/lib/*/gconv' ./usr/lib/postgresql/15/lib/bitcode \\
                ./usr/share/i18n ./usr/include ./var/lib/dpkg <"$0" >"$1"
            """;

    private PostgresImage() {}

    /** Stores it, and returns its name. */
    public static String store(Home home) throws Exception {
        Path layer = Files.createTempFile("postgres", ".tar");
        try {
            Tool.run("sh", "-c", REDUCE, ComposeFixture.debian().toString(), layer.toString());
            return store(home, layer);
        } finally {
            Files.delete(layer);
        }
    }

    private static String store(Home home, Path layer) throws Exception {
        String config =
                """
                {"os":"linux","architecture":"amd64","rootfs":{"type":"layers","diff_ids":["sha256:%.64s"]},
                 "config":{"Env":["PATH=/usr/lib/postgresql/15/bin:/usr/bin","PGHOST=/tmp","PGUSER=postgres","PGDATA=/data"]}}
                """
                        .formatted(Tool.run("sha256sum", layer.toString()));
        new ImageStore(CacheFolder.of(home), home, _ -> {})
                .make(
                        config.getBytes(StandardCharsets.UTF_8),
                        List.of(layer),
                        ImageReference.parse(NAME));
        return NAME;
    }
}
