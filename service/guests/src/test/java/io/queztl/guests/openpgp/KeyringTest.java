package io.queztl.guests.openpgp;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.guests.Resource;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.mirror.Stanza;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Keys and signatures that GnuPG makes, with {@code gpgv} as the oracle. */
class KeyringTest {
    private static final String IN_2020 = "--faked-system-time=20200101T000000";
    private static final String A_DAY_LATER = "--faked-system-time=20200102T000000";

    private static @Nullable GnuPg started;
    private static int users;

    @TempDir Path folder = Path.of("");
    private final GnuPg gpg = Objects.requireNonNull(started);
    private Path file = Path.of("");

    @BeforeAll
    static void start(@TempDir Path files) throws Exception {
        started = new GnuPg(files);
    }

    @AfterAll
    static void stop() throws Exception {
        if (started != null) {
            started.stop();
        }
    }

    @BeforeEach
    void writeFile() throws IOException {
        file = Files.writeString(folder.resolve("file"), "one \ntwo\r\n".repeat(9000));
    }

    /** Returns the fingerprint of a new key of 2020. */
    private String generate(String algorithm, String usage, String expiry) throws Exception {
        String user = "<%d@test>".formatted(++users);
        gpg.run(IN_2020, "--quick-generate-key", user, algorithm, usage, expiry);
        return gpg.fingerprint(user);
    }

    private String generate() throws Exception {
        return generate("ed25519", "sign", "never");
    }

    private String withSubkey(String expiry) throws Exception {
        String key = generate("ed25519", "cert", "never");
        gpg.run(A_DAY_LATER, "--quick-add-key", key, "ed25519", "sign", expiry);
        return key;
    }

    private byte[] output(String... arguments) throws Exception {
        Path out = folder.resolve("out");
        gpg.run(
                Stream.concat(Stream.of("--output=" + out), Stream.of(arguments))
                        .toArray(String[]::new));
        return Files.readAllBytes(out);
    }

    private byte[] export(String key) throws Exception {
        return output("--export", key);
    }

    private byte[] sign(String key, String... options) throws Exception {
        List<String> arguments = new ArrayList<>(List.of(options));
        arguments.addAll(List.of("-u", key, "--detach-sign", file.toString()));
        return output(arguments.toArray(String[]::new));
    }

    private static Keyring keyring(byte[] keys) throws IOException {
        Keyring keyring = new Keyring();
        keyring.add(keys);
        return keyring;
    }

    /** Checks that both we and gpgv find exactly these signers; none means a refusal. */
    private void assertSigners(byte[] keys, byte[] signature, String... expected) throws Exception {
        GnuPg.Result oracle =
                gpg.verify(
                        Files.write(folder.resolve("keys.gpg"), keys),
                        Files.write(folder.resolve("signature"), signature),
                        file);
        boolean refused = oracle.status() != 0 || oracle.output().contains("REVKEYSIG");
        assertThat(
                        oracle.output()
                                .lines()
                                .filter(line -> !refused && line.startsWith("[GNUPG:] VALIDSIG"))
                                .map(line -> line.substring(line.lastIndexOf(' ') + 1)))
                .as(oracle.output())
                .containsExactlyInAnyOrder(expected);
        assertThat(keyring(keys).signers(file, signature)).containsExactlyInAnyOrder(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "rsa2048, SHA224 SHA256 SHA384 SHA512",
        "ed25519, SHA256 SHA512",
        "nistp256, SHA256 SHA512",
        "nistp384, SHA384",
        "nistp521, SHA512"
    })
    void detachedSignature_isValidOnlyForItsFileAndKey(String algorithm, String hashes)
            throws Exception {
        String key = generate(algorithm, "sign", "never");
        byte[] keys = export(key);
        for (String hash : hashes.split(" ", -1)) {
            assertSigners(keys, sign(key, "--digest-algo=" + hash), key);
        }
        assertSigners(keys, sign(key, "--textmode"), key);
        byte[] signature = sign(key, "--armor");
        assertSigners(keys, signature, key);
        assertSigners(export(generate()), signature);
        Files.writeString(file, "other");
        assertSigners(keys, signature);
    }

    @Test
    void severalSignatures_mustAllBeValid() throws Exception {
        String one = generate();
        String two = generate();
        byte[] both = sign(one, "-u", two);
        assertSigners(Packet.joined(export(one), export(two)), both, one, two);
        assertSigners(export(one), both);
        assertSigners(export(one), new byte[0]);
    }

    @Test
    void expiredSignatureOrUnknownCriticalField_isRefused() throws Exception {
        String key = generate();
        assertSigners(export(key), sign(key, A_DAY_LATER, "--default-sig-expire=1d"));
        assertSigners(export(key), sign(key, "--sig-notation=!a@test=b"));
        assertSigners(export(key), sign(key, "--sig-notation=a@test=b"), key);
    }

    @Test
    void subkey_signsForItsPrimaryKey_untilEitherIsRevoked() throws Exception {
        String key = withSubkey("never");
        byte[] signature = sign(key);
        assertSigners(export(key), signature, key);
        gpg.answering("key 1\nrevkey\ny\n1\n\ny\nsave\n", "--edit-key", key);
        assertSigners(export(key), signature);

        key = withSubkey("never");
        signature = sign(key);
        byte[] earlier = export(key);
        gpg.revoke(key);
        assertSigners(export(key), signature);
        assertThat(keyring(Packet.joined(earlier, export(key))).signers(file, signature)).isEmpty();
    }

    /** Returns the encoding of some of the packets of a file. */
    private static byte[] packets(byte[] all, int from, int to) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (Packet packet : Packet.of(all).subList(from, to)) {
            ByteBuffer header = ByteBuffer.allocate(6).put((byte) (0xc0 | packet.type()));
            out.writeBytes(header.put((byte) -1).putInt(packet.body().limit()).array());
            out.writeBytes(packet.body().array());
        }
        return out.toByteArray();
    }

    @Test
    void subkeyOrRevocationOfAnotherKey_hasNoEffectWhereItIsAppended() throws Exception {
        String key = generate();
        byte[] keys = export(key);
        String other = withSubkey("never");
        assertSigners(Packet.joined(keys, packets(export(other), 3, 5)), sign(other));

        gpg.revoke(other);
        byte[] revocation = packets(export(other), 1, 2);
        assertSigners(
                Packet.joined(packets(keys, 0, 1), revocation, packets(keys, 1, 3)),
                sign(key),
                key);
    }

    @Test
    void expiredKey_stillVouchesForOlderFiles_butNotForAnIndexOrNewerFiles() throws Exception {
        for (String key : List.of(generate("ed25519", "sign", "30d"), withSubkey("30d"))) {
            String time = "--faked-system-time=20200110T000000";
            byte[] expired = export(key);
            assertSigners(expired, sign(key, time), key);
            byte[] index = output(time, "-u", key, "--clearsign", file.toString());
            assertThat(keyring(expired).signedText(index)).isNull();

            gpg.run("--quick-set-expire", key, "never");
            if (Packet.of(expired).size() > 3) {
                gpg.answering("key 1\nexpire\n0\nsave\n", "--edit-key", key);
            }
            assertThat(keyring(export(key)).signedText(index)).startsWith("one\ntwo\n");
            assertThat(keyring(expired).signers(file, sign(key))).isEmpty();
        }
    }

    @Test
    void damagedKeyOrSignature_neverThrowsOrGainsASigner() throws Exception {
        String key = withSubkey("never");
        byte[] keys = export(key);
        Files.writeString(file, "short");
        byte[] signature = sign(key);
        Keyring whole = keyring(keys);
        for (int i = 0; i < signature.length; i += 3) {
            assertThat(whole.signers(file, Arrays.copyOf(signature, i))).isEmpty();
            assertThat(whole.signers(file, flipped(signature, i))).isSubsetOf(key);
        }
        for (int i = 0; i < keys.length; i += 7) {
            Keyring damaged = new Keyring();
            try {
                damaged.add(flipped(keys, i));
            } catch (IOException e) {
                assertThat(e).hasMessageContaining("not a file of OpenPGP keys");
            }
            assertThat(damaged.signers(file, signature)).isSubsetOf(key);
        }
    }

    private static byte[] flipped(byte[] bytes, int at) {
        byte[] copy = bytes.clone();
        copy[at] ^= (byte) (1 << at % 8);
        return copy;
    }

    @Test
    void keysThatQueztlCarries_signAndExpireAsGnuPgSays() throws Exception {
        for (byte[] keys :
                List.of(
                        Resource.read(Distro.class, "ubuntu.asc"),
                        Resource.read(Stanza.class, "debian-keys.asc"))) {
            Path copy = Files.write(folder.resolve("keys.asc"), keys);
            // The fields are a key's ID, its expiry, and what it may do (GnuPG's doc/DETAILS).
            List<String> expected =
                    gpg.run("--with-colons", "--show-keys", copy.toString())
                            .lines()
                            .map(line -> line.split(":", -1))
                            .filter(key -> key[0].matches("[ps]ub") && key[11].contains("s"))
                            .map(key -> key[4] + " " + (key[6].isEmpty() ? Long.MAX_VALUE : key[6]))
                            .toList();
            List<String> lines = new String(keys, StandardCharsets.US_ASCII).lines().toList();
            assertThat(Certificate.all(Packet.ofArmor(lines)))
                    .flatMap(Certificate::signers)
                    .map(each -> each.key().fingerprint().substring(24) + " " + each.expires())
                    .isNotEmpty()
                    .isEqualTo(expected);
        }
    }
}
