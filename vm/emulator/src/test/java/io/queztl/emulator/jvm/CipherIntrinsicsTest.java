package io.queztl.emulator.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import org.junit.jupiter.api.Test;

/** Fails on a JDK that has renamed the methods, where migrations would only be slower. */
class CipherIntrinsicsTest {
    @Test
    void callersOfTheIntrinsics_existInThisJdk() throws Exception {
        assertThat(CipherIntrinsics.callers())
                .extracting(Method::getName)
                .contains("implGCMCrypt", "crypt", "update", "encryptBlock");
    }
}
