package io.queztl.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

final class LargeItemTest {
    @Test
    void all_andTheScript_haveTheSameItems() throws IOException {
        String script = new String(GuestImage.resource("large", "items"), StandardCharsets.UTF_8);
        List<String> functions =
                Pattern.compile("(?m)^item_(\\w+)\\(")
                        .matcher(script)
                        .results()
                        .map(m -> m.group(1).replace('_', '-'))
                        .toList();
        assertThat(LargeItem.ALL).extracting(LargeItem::name).isEqualTo(functions);
    }
}
