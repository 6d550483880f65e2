package dev.lockstep.watch.internal.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Message;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.AlarmView.Delivery;
import dev.lockstep.watch.internal.model.Issue;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Messages are stored and sent beside their English, and are translated for the page. */
class TranslationTest {

    private static final Message TIMEOUT = Message.of("watch.copy.timeout");

    private static Issue unreachable() {
        CopyRules rules = new CopyRules("standby", Duration.ofSeconds(10));
        rules.evaluateUnreachable("http://a", TIMEOUT, List.of(), 0);
        return rules.evaluateUnreachable("http://a", TIMEOUT, List.of(), CopyRules.DEBOUNCE_MILLIS)
                .get(0);
    }

    @Test
    void bothLanguagesHaveTheSameFieldsAndNoMessages() {
        Issue issue = unreachable();

        assertThat(Json.inEnglish(issue).propertyNames())
                .noneMatch(name -> name.endsWith("Message"))
                .containsExactlyElementsOf(Json.inChinese(issue).propertyNames());
        assertThat(Json.inEnglish(issue).path("where").asString()).isEqualTo("the copy standby");
        assertThat(Json.inChinese(issue).path("seen").asString()).endsWith("请求超时");
    }

    @Test
    void aStoredFindingKeepsItsMessages() {
        Issue issue = unreachable();

        assertThat(Json.MAPPER.readValue(Json.MAPPER.writeValueAsString(issue), Issue.class))
                .isEqualTo(issue);
    }

    @Test
    void theEnglishIsUsedForAMessageOfAnotherRelease() {
        String json = Json.MAPPER.writeValueAsString(unreachable()).replace("watch.copy.timeout", "watch.later");
        Issue issue = Json.MAPPER.readValue(json, Issue.class);

        assertThat(Json.inChinese(issue).path("seen").asString()).isEqualTo(issue.seen());
        assertThat(issue.text().problem()).hasToString(issue.seen());
    }

    @Test
    void aCopySendsItsProblemAsData() {
        CopyState state = new CopyState(
                1, "from", "to", "live", null, null, null, null, null, TIMEOUT.toString(), null, null, TIMEOUT);

        assertThat(Json.MAPPER.readValue(Json.MAPPER.writeValueAsString(state), CopyState.class))
                .isEqualTo(state);
    }

    @Test
    void aDeliveryOfAnEarlierReleaseHasItsPartsOnlyInTheSummary() {
        Delivery delivery = Json.MAPPER.readValue("""
                {"at":"2026-12-30T01:55:56Z","name":"shop","status":"resolved","code":"no-replica","severity":"warn","where":"a:1",
                 "summary":"[accepted] shop: no-replica at a:1: primary a:1 has no replica online","receiver":"command",
                 "outcome":"sent","attempts":1,"problem":null}
                """, Delivery.class);

        assertThat(delivery.label()).isEqualTo("accepted");
        assertThat(delivery.seen()).isEqualTo("primary a:1 has no replica online");
    }
}
