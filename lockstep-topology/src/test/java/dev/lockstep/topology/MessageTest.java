package dev.lockstep.topology;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Message.Separator;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;

/** Uses the bundles of {@code watch} in this module's test resources. */
class MessageTest {

    @Test
    void numbersSelectAPluralAndAreGroupedOnlyOnRequest() {
        assertThat(Message.of("watch.test.writes", 1, 6379)).hasToString("1 write at port 6379");
        assertThat(Message.of("watch.test.writes", 0, 6379)).hasToString("0 writes at port 6379");
        assertThat(Message.of("watch.test.writes", 12_000L, 6379)).hasToString("12,000 writes at port 6379");
    }

    @Test
    void nestedMessagesAreTranslatedAndOtherArgumentsStayAsTheyAre() {
        Message list = Message.join(
                Separator.SEMICOLON,
                Message.of("watch.test.writes", 2, 1),
                Message.EMPTY,
                Message.verbatim("it's {0}"));
        Message reply = Message.of("watch.test.reply", list);

        assertThat(reply).hasToString("the server's reply: 2 writes at port 1; it's {0}");
        assertThat(reply.format(Locale.SIMPLIFIED_CHINESE)).isEqualTo("回复：端口 1 上的 2 次写入；it's {0}");
        assertThat(reply.format(Locale.GERMAN)).isEqualTo(reply.toString());
        assertThat(reply.contains("watch.test.writes")).isTrue();
        assertThat(list.split(Separator.SEMICOLON)).hasSize(2);
    }

    @Test
    void dataIsReadBackUnlessATemplateIsMissing() {
        Message reply = Message.of("watch.test.reply", Message.of("watch.test.writes", 2, "x"));

        assertThat(reply.toData()).isEqualTo(List.of("watch.test.reply", List.of("watch.test.writes", 2L, "x")));
        assertThat(Message.fromData(reply.toData())).contains(reply);
        assertThat(Message.fromData(List.of("watch.test.reply", List.of("watch.of-a-later-release"))))
                .isEmpty();
        assertThat(Message.fromData(List.of("watch.test.writes", 2))).isEmpty();
        assertThat(Message.fromData(List.of("../secret.x"))).isEmpty();
    }

    @Test
    void aTemplateThatDoesNotFitStillShowsTheArguments() {
        assertThat(Message.of("watch.test.writes", "many", 1)).hasToString("watch.test.writes[many, 1]");
        assertThat(Message.of("watch.unknown", "x")).hasToString("watch.unknown[x]");
    }
}
