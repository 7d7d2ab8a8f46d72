package io.queztl.images.disk;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * How to reach Ceph, by the rules of Ceph's own tools: a name's options come first, then {@code
 * CEPH_ARGS}, then {@code CEPH_CONF} and {@code CEPH_KEYRING}. Those tools, not librados, take the
 * user, the cluster and the file out of {@code CEPH_ARGS}; librados parses the rest.
 *
 * @param user such as {@code client.admin}
 * @param conf null to search Ceph's usual places
 * @param seconds how long Ceph may be silent
 */
record CephSettings(
        String cluster, String user, @Nullable String conf, List<String> arguments, int seconds) {
    static final String TIMEOUT = "QUEZTL_CEPH_TIMEOUT";

    private static final String CLIENT = "client.";

    static CephSettings of(RbdName name, Map<String, String> environment) throws CephException {
        String cluster = "ceph";
        String user = CLIENT + "admin";
        String conf = environment.getOrDefault("CEPH_CONF", "");
        List<String> rest = new ArrayList<>();
        String keyring = environment.getOrDefault("CEPH_KEYRING", "");
        if (!keyring.isEmpty()) {
            rest.add("--keyring=" + keyring);
        }
        Iterator<String> words =
                List.of(environment.getOrDefault("CEPH_ARGS", "").strip().split("\\s+")).iterator();
        while (words.hasNext()) {
            String word = words.next();
            switch (word.split("=", 2)[0]) {
                case "--id", "--user", "-i" -> user = CLIENT + value(word, words);
                case "--name", "-n" -> user = value(word, words);
                case "--conf", "-c" -> conf = value(word, words);
                case "--cluster" -> cluster = value(word, words);
                case "" -> {}
                default -> rest.add(word);
            }
        }
        if (!user.startsWith(CLIENT)) {
            throw invalid("--name in CEPH_ARGS must be client.USER, not '%s'".formatted(user));
        }
        String seconds = environment.getOrDefault(TIMEOUT, "30");
        if (!seconds.matches("[1-9][0-9]{0,4}")) {
            throw invalid(
                    "%s must be a number of seconds from 1 to 99999, not '%s'"
                            .formatted(TIMEOUT, seconds));
        }
        return new CephSettings(
                cluster,
                name.id() == null ? user : CLIENT + name.id(),
                name.conf() != null ? name.conf() : conf.isEmpty() ? null : conf,
                List.copyOf(rest),
                Integer.parseInt(seconds));
    }

    private static String value(String option, Iterator<String> words) throws CephException {
        if (option.contains("=")) {
            return option.substring(option.indexOf('=') + 1);
        }
        if (!words.hasNext()) {
            throw invalid("%s in CEPH_ARGS needs a value".formatted(option));
        }
        return words.next();
    }

    private static CephException invalid(String message) {
        return new CephException(CephException.Kind.OTHER, message);
    }

    /** Leaves out the arguments, which may hold a key. */
    @Override
    public String toString() {
        return user + " of " + cluster;
    }
}
