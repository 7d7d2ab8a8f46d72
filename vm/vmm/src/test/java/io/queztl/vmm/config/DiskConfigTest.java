package io.queztl.vmm.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.disk.ImageFormat;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DiskConfigTest {
    @Test
    void commaInAName_isWrittenTwice() {
        DiskConfig disk = DiskConfig.parse("a,,b,,.img,format=raw,ro");
        assertThat(disk.location()).isEqualTo("a,b,.img");
        assertThat(disk.format()).isEqualTo(ImageFormat.RAW);
        assertThat(disk.readOnly()).isTrue();
        assertThatThrownBy(() -> DiskConfig.parse("a,b.raw,format=raw"))
                .hasMessageContaining("'b.raw'")
                .hasMessageContaining("',,'");
    }

    @Test
    void rbdName_isTheFormat_andRefusesWhatNeedsAFile() {
        assertThat(DiskConfig.parse("rbd:pool/a.raw@one:id=me,ro"))
                .isEqualTo(
                        new DiskConfig(
                                "rbd:pool/a.raw@one:id=me",
                                ImageFormat.RBD,
                                true,
                                "",
                                false,
                                false,
                                false));
        Map.of(
                        "rbd:pool",
                        "invalid RBD name",
                        "file,format=rbd",
                        "invalid RBD name",
                        "rbd:p/a,format=raw",
                        "takes no format=raw",
                        "rbd:p/a,snapshot",
                        "cannot use 'snapshot'",
                        "rbd:p/a,backing",
                        "cannot use 'backing'",
                        "rbd:p/a@one",
                        "add ',ro'")
                .forEach((text, message) ->
                        assertThatThrownBy(() -> DiskConfig.parse(text))
                                .hasMessageContaining(message));
    }

    @Test
    void ending_isTheFormatIfNoneIsStated() {
        assertThat(DiskConfig.parse("none.qcow2").format()).isEqualTo(ImageFormat.QCOW2);
        assertThat(DiskConfig.parse("none.raw").format()).isEqualTo(ImageFormat.RAW);
        assertThat(DiskConfig.parse("none.raw,format=qcow2").format()).isEqualTo(ImageFormat.QCOW2);
        assertThatThrownBy(() -> DiskConfig.parse("none.img")).hasMessageContaining("format=raw");
        assertThatThrownBy(() -> DiskConfig.parse("")).hasMessageContaining("names no image");
    }

    @Test
    void backingFiles_areFollowedWhenAskedFor() {
        assertThat(DiskConfig.parse("a.qcow2").overlay()).isFalse();
        assertThat(DiskConfig.parse("a.qcow2,backing").overlay()).isTrue();
    }
}
