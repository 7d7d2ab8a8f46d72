package io.queztl.bench;

import java.util.List;

/**
 * A whole job of {@code --jobs}: a function of the resource {@code large/jobs}.
 *
 * @param summary what it does, for {@code --list}
 */
record Job(String name, String summary, JobImage image) {
    /** Ends the name of a job that repeats another one's work on the root disk. */
    static final String ON_ROOT = "-root";

    static final List<Job> ALL =
            List.of(
                    new Job("exec", "five commands in a running container"),
                    new Job("true", "a container that does nothing"),
                    new Job("java", "the H2 database answers a query"),
                    new Job("python", "a Python program imports modules and sums decimals"),
                    new Job("postgres", "PostgreSQL: initialise, start, query, stop"),
                    new Job("postgres-volume", "the same on an anonymous volume"),
                    new Job("dockerfile", "builds and runs an image of eight trivial steps"),
                    new Job("make", "make -j2 on 14 C files in a bound folder"),
                    new Job("make-root", "the same on the root disk"),
                    new Job("read", "reads a bound source tree three times"),
                    new Job("read-root", "the same on the root disk"),
                    new Job("unpack", "unpacks a source tree into a bound folder"),
                    new Job("unpack-root", "the same on the root disk"),
                    new Job("unpack-volume", "the same on an anonymous volume"),
                    new Job("unpack-disk", "the same on a disk volume"),
                    new Job("etcd", "etcd starts on a volume, and stores a key", JobImage.SERVERS),
                    new Job(
                            "mariadb",
                            "MariaDB initialises a volume, starts, and fills a table",
                            JobImage.SERVERS),
                    new Job("mariadb-disk", "the same on a disk volume", JobImage.SERVERS),
                    new Job(
                            "rabbitmq",
                            "RabbitMQ starts on a volume, and delivers a message",
                            JobImage.SERVERS),
                    new Job(
                            "redis",
                            "Redis starts on a volume, and answers 1,000 commands",
                            JobImage.SERVERS),
                    new Job("programs", "a script starts 300 small programs", JobImage.SERVERS),
                    new Job("clients", "a script starts 100 clients of Redis", JobImage.SERVERS),
                    new Job(
                            "suite-postgres",
                            "a test suite on the host uses PostgreSQL",
                            JobImage.SERVERS),
                    new Job(
                            "suite-postgres-ready",
                            "the same from a ready snapshot",
                            JobImage.SERVERS),
                    new Job("suite-mariadb", "the same with MariaDB", JobImage.SERVERS),
                    new Job("suite-redis", "the same with Redis", JobImage.SERVERS));

    Job(String name, String summary) {
        this(name, summary, JobImage.TOOLS);
    }

    /** Whether it counts in the mean. */
    boolean isTypical() {
        return !name.endsWith(ON_ROOT) && !name.endsWith("-disk") && !name.endsWith("-ready");
    }

    /** Returns the name of its shell function with a prefix. */
    String function(String prefix) {
        return prefix + "_" + name.replace('-', '_');
    }
}
