package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/** The images in which whole jobs run, both of Debian 12's packages. */
enum JobImage {
    /** Compilers, runtimes and PostgreSQL. */
    TOOLS,
    /** etcd, MariaDB, PostgreSQL, RabbitMQ and Redis, with their clients. */
    SERVERS;

    private static final DebianTree SERVER_PACKAGES =
            new DebianTree(
                    "debian-servers-2",
                    List.of(
                            ("amqp-tools bash coreutils dash etcd-client etcd-server findutils grep hostname"
                                            + " libc-bin mariadb-server postgresql-15 rabbitmq-server redis-server sed"
                                            + " util-linux")
                                    .split(" ")),
                    DebianTree.Origin.DEBIAN_12);

    private static final String SERVER_SETUP =
            """
            cd "$0"
            echo root:x:0:0::/tmp:/bin/sh >etc/passwd
            echo postgres:x:999:999::/tmp:/bin/sh >>etc/passwd
            echo root:x:0: >etc/group
            echo postgres:x:999: >>etc/group
            rm -f usr/lib/*/libLLVM* usr/lib/*/libz3* usr/lib/postgresql/*/lib/llvmjit.so
            rm -rf usr/share/doc usr/share/locale usr/share/man
            """;

    /** Its name in the engines. */
    String reference() {
        return "localhost/queztl-jobs:" + name().toLowerCase(Locale.ROOT);
    }

    /** Returns the folder with its files, which the first call downloads. */
    Path tree(CacheFolder cache) throws IOException, InterruptedException {
        return switch (this) {
            case TOOLS -> LargeTree.obtain(cache, Main::progress).root();
            case SERVERS ->
                    SERVER_PACKAGES.obtain(
                            cache,
                            Main::progress,
                            (tree, _) ->
                                    Tool.run(List.of("sh", "-ec", SERVER_SETUP, tree.toString())));
        };
    }
}
