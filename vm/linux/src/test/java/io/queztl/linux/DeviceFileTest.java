package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class DeviceFileTest {
    private static final int ENOENT = 2, ENOTTY = 25;
    private static final long TCGETS = 0x5401;

    @Test
    void requestThatTheDeviceDoesNotKnow_saysWhichAndWhy() {
        try (DeviceFile file = DeviceFile.open("/dev/null")) {
            assertThat(file.once(TCGETS, 0)).isEqualTo(-ENOTTY);
            assertThatThrownBy(() -> file.call("TCGETS", TCGETS, 0))
                    .isInstanceOf(LinuxException.class)
                    .hasMessageContaining("TCGETS");
        }
    }

    @Test
    void deviceThatIsNotThere_cannotBeOpened() {
        assertThatThrownBy(() -> DeviceFile.open("/dev/queztl-none"))
                .isInstanceOfSatisfying(
                        LinuxException.class, e -> assertThat(e.errno()).isEqualTo(ENOENT));
    }

    @Test
    void closedDevice_isNotAskedAnyMore() {
        DeviceFile file = DeviceFile.open("/dev/null");
        file.close();
        file.close();
        assertThat(file.once(TCGETS, 0)).isEqualTo(-DeviceFile.EBADF);
    }
}
