package dev.lockstep.watch.internal.alarm;

import static dev.lockstep.watch.internal.alarm.Findings.error;
import static dev.lockstep.watch.internal.alarm.Findings.firing;
import static dev.lockstep.watch.internal.alarm.Findings.warning;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.internal.io.HttpProxy;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.JsonNode;

/** What each service gets, and what its answers mean. The signatures were computed with another program, by the services' documents. */
class AlarmFormatTest {

    private static final long NOW = 1_700_000_000_123L;
    private static final Map<String, String> ENVIRONMENT = Map.of("KEY", "SECabc", "HEADER", "X-Token: t0ps3cret");
    private static final List<Alarm> ONE = firing("shop", error("no-primary", "a:1"));

    private final StandIn service = new StandIn("200 {\"errcode\":0,\"code\":0,\"ok\":true}");

    @AfterEach
    void close() {
        service.close();
    }

    private JsonNode send(String form, String rest, List<Alarm> alarms) throws DeliveryException {
        WebhookReceiver.parse(form + "=" + service.url(rest), ENVIRONMENT).deliver(alarms, NOW);
        return service.last().body();
    }

    @Test
    void dingTalkHasItsSignatureInTheAddress() throws DeliveryException {
        JsonNode body = send("dingtalk", "/robot/send?access_token=t,secret=env:KEY", ONE);
        assertThat(service.last().uri().getRawQuery())
                .isEqualTo(
                        "access_token=t&timestamp=1700000000123&sign=IqXBU%2FaLfwMA3S%2FtDcfRmHx5vWHw9Y1aOgFLBr1Ti9w%3D");
        assertThat(body.path("msgtype").asString()).isEqualTo("text");
        assertThat(body.at("/text/content").asString()).startsWith("Lockstep [error] shop: no-primary at a:1");
    }

    @Test
    void feishuHasItsSignatureInTheBody() throws DeliveryException {
        JsonNode body = send("feishu", "/open-apis/bot/v2/hook/t,secret=env:KEY", ONE);
        assertThat(body.path("msg_type").asString()).isEqualTo("text");
        assertThat(body.path("timestamp").stringValue()).isEqualTo("1700000000");
        assertThat(body.path("sign").asString()).isEqualTo("XprR1de+0SSBnwWyU/4k6x2TL+Q2SJlM5NNEdAv7MWg=");
    }

    @ParameterizedTest
    @CsvSource({"slack, /text, 4000", "feishu, /content/text, 4000", "wecom, /text/content, 2048"})
    void aNameMentionsNobodyAndALongTextIsCut(String form, String field, int bytes) throws DeliveryException {
        String text = send(form, "/", firing("<!channel> <@all> <at user_id=\"all\">", error("x", "店<".repeat(3_000))))
                .at(field)
                .asString();
        assertThat(text).contains("!channel").doesNotContain("<", "\uFFFD").endsWith("...");
        assertThat(text.getBytes(UTF_8).length).isBetween(bytes - 6, bytes);
    }

    @Test
    void aStormIsOneMessage() throws DeliveryException {
        List<Alarm> storm = firing(
                "shop",
                IntStream.range(0, 300)
                        .mapToObj(i -> i < 100 ? error("no-primary", "a:" + i) : warning("replica-down", "b:" + i))
                        .toArray(Issue[]::new));
        assertThat(AlarmFormat.WECOM.batchSize(storm, NOW)).isEqualTo(300);
        assertThat(send("wecom", "/", storm).at("/text/content").asString())
                .contains("no-primary", "99 more", "replica-down", "199 more")
                .doesNotEndWith("...");
    }

    @Test
    void pagerDutyGetsOneKeyForAFindingAndNoOpenTest() throws DeliveryException {
        service.answer = call -> "202 {\"status\":\"success\"}";
        Issue worse = error("x", "a".repeat(2_000));
        String address = "/v2/enqueue,secret=env:KEY";
        JsonNode first = send("pagerduty", address, firing("shop", warning("x", worse.where())));
        send("pagerduty", address, firing("shop", worse));
        send("pagerduty", address, Alarm.forChanges("shop", List.of(worse), List.of(), List.of(), Severity.WARN, 5));
        send("pagerduty", address, List.of(Alarm.test(NOW)));

        assertThat(service.all("/event_action")).containsExactly("trigger", "trigger", "resolve", "trigger", "resolve");
        assertThat(service.all("/routing_key")).containsOnly("SECabc");
        List<String> keys = service.all("/dedup_key");
        assertThat(keys.subList(0, 3)).containsOnly(keys.get(0));
        assertThat(keys.get(3)).isEqualTo(keys.get(4)).isNotEqualTo(keys.get(0)).hasSizeLessThan(255);
        assertThat(first.at("/payload/summary").asString()).hasSize(1_024);
        assertThat(first.at("/payload/severity").asString()).isEqualTo("warning");
        assertThat(first.at("/payload/source").asString()).isEqualTo("shop");
    }

    @ParameterizedTest
    @CsvSource({
        "'', /api/v2/alerts",
        "/, /api/v2/alerts",
        "/api/v2/alerts, /api/v2/alerts",
        "/am/?a=b/, /am/api/v2/alerts?a=b/"
    })
    void alertmanagerIsNamedWithOrWithoutThePathOfItsApi(String given, String called) throws DeliveryException {
        assertThat(send("alertmanager", given, ONE).at("/0/labels/code").asString())
                .isEqualTo("no-primary");
        assertThat(service.last().uri()).hasToString(called);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            dingtalk     | /                | 200 {"errcode":310000,"errmsg":"sign not match"} | sign not match     | true  | 0
            dingtalk     | /                | 200 {"errcode":130101,"errmsg":"too fast"}       | code 130101        | false | 60000
            feishu       | /                | 200 {"code":19021,"msg":"bad sign"}              | bad sign           | true  | 0
            wecom        | /?key=t0ps3cret  | 200 {"errcode":93000,"errmsg":"no t0ps3cret"}    | no ***             | true  | 0
            wecom        | /                | 200 <html>Log in</html>                          | does not confirm   | true  | 0
            slack        | /t0ps3cret       | 404 no_service /t0ps3cret                        | no_service         | true  | 0
            slack        | /                | 429 rate_limited                                 | status 429         | false | 45000
            alertmanager | /,header=env:HEADER | 401 wrong: t0ps3cret                          | status 401         | true  | 0
            json         | /open-apis/bot/x | 200 {"code":19002,"msg":"no type"}               | --alarm feishu=URL | true  | 0
            json         | /relay           | 200 {"errcode":40008,"errmsg":"no type"}         | code 40008         | true  | 0
            json         | /                | 302 moved                                        | status 302         | true  | 0
            """)
    void aRefusalIsAFailureAndShowsNoSecret(
            String form, String rest, String answer, String said, boolean refused, long pause) {
        service.answer = call -> answer;
        DeliveryException failure = catchThrowableOfType(DeliveryException.class, () -> send(form, rest, ONE));
        assertThat(failure).hasMessageContaining(said).hasMessageNotContaining("t0ps3cret");
        assertThat(failure.refused).isEqualTo(refused);
        assertThat(failure.pauseMillis).isEqualTo(pause);
    }

    @Test
    void aProgramOfTheUserMayAnswerWithACodeOfItsOwn() throws DeliveryException {
        service.answer = call -> "200 {\"code\":200,\"msg\":\"fine\"}";
        assertThat(Json.MAPPER.treeToValue(send("json", "/", ONE), Alarm.class)).isEqualTo(ONE.get(0));
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: POSIX file modes")
    void aFileIsReadForEachCallAndMayHoldALogin(@TempDir Path folder) throws IOException {
        Path file = Files.createFile(
                folder.resolve("url"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, service.url("/old\n"));
        WebhookReceiver address = WebhookReceiver.parse("slack=file:" + file + ",header=env:HEADER", ENVIRONMENT);
        Files.writeString(file, "http://me:p%40ss+@" + service.host() + "/new\n");
        address.deliver(ONE, NOW);

        assertThat(address.name()).isEqualTo("slack " + service.host());
        assertThat(service.last().uri()).hasPath("/new");
        assertThat(service.last().headers().getFirst("Authorization")).isEqualTo("Basic bWU6cEBzcys=");
        assertThat(service.last().headers().getFirst("X-Token")).isEqualTo("t0ps3cret");
        Files.writeString(file, service.url("/new") + " \n");
        assertThatThrownBy(() -> address.deliver(ONE, NOW)).hasMessageEndingWith("its first line; remove it");
        Files.delete(file);
        assertThatThrownBy(() -> address.deliver(ONE, NOW))
                .isInstanceOf(DeliveryException.class)
                .hasMessageContaining("cannot be read");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            http://127.0.0.1:1/?key=t0ps3cret                 | expected FORM=URL
            slack=127.0.0.1/t0ps3cret                         | malformed
            slack=http://me:t0ps3cret@127.0.0.1:1/a b         | PATH, without spaces
            slack=env:UNSET                                   | is not set
            slack=http://127.0.0.1:1/,secret=env:KEY          | only header=
            feishu=http://127.0.0.1:1/,secrets=env:KEY        | one secret=
            feishu=http://127.0.0.1:1/,secret=t0ps3cret       | file:PATH or env:NAME
            pagerduty=http://127.0.0.1:1/                     | integration key
            json=http://127.0.0.1:1/,header=env:KEY           | Authorization: Bearer
            """)
    void aWrongOptionIsNamedWithoutItsSecret(String option, String said) {
        assertThatThrownBy(() -> WebhookReceiver.parse(option, ENVIRONMENT))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(said)
                .hasMessageNotContainingAny("t0ps3cret", "SECabc");
    }

    @Test
    void aCallGoesThroughTheProxyOfTheEnvironment() throws DeliveryException {
        try (StandIn proxy = new StandIn("200 ok")) {
            WebhookReceiver.parse("slack=" + service.url("/hook"), Map.of("http_proxy", "me:p%40ss+@" + proxy.host()))
                    .deliver(ONE, NOW);
            assertThat(service.calls).isEmpty();
            assertThat(proxy.last().uri()).hasToString(service.url("/hook"));
            assertThat(proxy.last().headers().getFirst("Proxy-Authorization")).isEqualTo("Basic bWU6cEBzcys=");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            https://a.localhost/    | x, .localhost    | true
            https://a.localhost/    | LOCALHOST:443    | true
            https://a.localhost/    | localhost:80     | false
            https://a.localhost/    | host,            | false
            https://a_b.localhost/  | *                | true
            https://127.0.1.9:9/    | 127.0.0.0/16     | true
            https://127.0.1.9:9/    | 127.0.0.0/24     | false
            https://[::1]:9/        | ::1              | true
            """)
    void noProxyExemptsHostsDomainsAndNetworks(URI target, String list, boolean exempt) {
        assertThat(HttpProxy.of(target, Map.of("HTTPS_PROXY", "http://127.0.0.1:3128", "NO_PROXY", list)) == null)
                .isEqualTo(exempt);
    }
}
