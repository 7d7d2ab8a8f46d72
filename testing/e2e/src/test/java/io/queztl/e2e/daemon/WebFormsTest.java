package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.TinyKernel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The web console's token, forms and small screens, in a browser. */
@Timeout(900)
class WebFormsTest extends DaemonFixture {
    @Test
    void console_survivesALateTokenAMistakeAndAPhone() throws Exception {
        String url = daemon.webConsole();
        own.done(
                "run",
                "-d",
                "--name=a-vm-with-a-rather-long-name",
                "--memory=16M",
                "--kernel=" + TinyKernel.HALT.write(folder));
        try (Browser browser = Browser.start(folder)) {
            browser.open(url.substring(0, url.indexOf('#')));
            browser.await("document.querySelector('h1').textContent === 'No token'");
            browser.open(url);
            browser.await("document.querySelector('h1').textContent === 'VMs'");

            browser.value("window.other = window.open('#/images')");
            browser.await("other.document.querySelector('h1').textContent === 'Images'");
            browser.value(
                    "(other.sessionStorage.clear(), other.old = true, other.location.reload())");
            browser.await(
                    "!other.old && other.document.querySelector('h1').textContent === 'Images'");
            browser.value("other.close()");

            browser.resize(375, 700);
            browser.await("innerWidth === 375");
            assertThat(browser.value("document.querySelector('td button').offsetHeight < 50"))
                    .isEqualTo("true");
            assertThat(browser.value("document.documentElement.scrollWidth <= 375"))
                    .isEqualTo("true");
            Files.write(Path.of("target/web-phone.png"), browser.picture());

            browser.press("Create VM");
            browser.await("document.querySelector('dialog[open] [name=memory]') !== null");
            browser.value("document.querySelector('[name=memory]').value = 'lots'");
            browser.press("Create");
            browser.await(
                    "document.querySelector('dialog[open] .bad').textContent.includes('lots')");
            browser.press("Cancel");

            browser.value("location.hash = '#/images'");
            browser.await("document.querySelector('h1').textContent === 'Images'");
            browser.value("document.querySelector('[name=image]').focus()");
            browser.type("No Name");
            browser.await(
                    "document.querySelector('#messages .bad').textContent.includes('No Name')");
        }
    }
}
