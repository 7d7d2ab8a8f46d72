package io.queztl.api.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileVariablesTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    RESTIC_PASSWORD_FILE           | a:b          | HERE/a:b
                    RESTIC_PASSWORD_FILE           | ''           | ''
                    RESTIC_CACERT                  | a,/b,c       | HERE/a,/b,HERE/c
                    RESTIC_TLS_CLIENT_CERT         | a,b          | HERE/a,b
                    RESTIC_CACHE_DIR               | a            | HERE/a
                    AWS_CA_BUNDLE                  | a            | HERE/a
                    AWS_SHARED_CREDENTIALS_FILE    | /a           | /a
                    AZURE_CLIENT_CERTIFICATE_PATH  | a            | HERE/a
                    GOOGLE_APPLICATION_CREDENTIALS | a            | HERE/a
                    RCLONE_CONFIG                  | a            | HERE/a
                    RCLONE_SFTP_KEY_FILE           | ~/.ssh/key   | ~/.ssh/key
                    RCLONE_CONFIG_PASS             | a            | a
                    RESTIC_PASSWORD                | a            | a
                    AZURE_ACCOUNT_KEY              | a            | a
                    ST_KEY                         | a            | a
                    """)
    void typedPlace_hasAbsolutePaths_andOtherValuesUnchanged(
            String name, String typed, String expected) {
        BackupPlace place = BackupPlace.parse("restic:/backups", new Home(Map.of(name, typed)));
        String here = Path.of("").toAbsolutePath().toString();
        assertThat(place)
                .isEqualTo(
                        new BackupPlace(
                                "restic:/backups",
                                Map.of(name, Secret.of(expected.replace("HERE", here)))));
    }
}
