package dev.lockstep.watch.internal.alarm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.watch.internal.model.Issue;
import java.net.URI;
import java.net.URLEncoder;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/** The payload format and rate limit of each service that can receive alarms. docs/internals/watch.md lists their limits. */
enum AlarmFormat {
    JSON(0),
    SLACK(4_000),
    DINGTALK(4_000),
    FEISHU(4_000),
    WECOM(4_000),
    PAGERDUTY(500),
    ALERTMANAGER(0);

    /** Alertmanager ends an alert that is not sent again. This outlasts a restart of watch. */
    private static final Duration ALERT_TTL = Duration.ofHours(1);

    /** An alert must outlast Alertmanager's group_wait, by default 30 s, or no notification is sent. */
    private static final Duration EVENT_TTL = Duration.ofMinutes(5);

    private static final Duration TEST_TTL = Duration.ofMinutes(1);
    private static final String ALERTS_PATH = "/api/v2/alerts";
    private static final int MAX_SUMMARY_BYTES = 1_024;
    private static final int MAX_DETAIL_LENGTH = 10_000;

    /** One HTTP POST, with the object to send as JSON. */
    record Request(URI uri, Object body) {}

    /** The time between two messages. DingTalk and WeCom take 20 a minute, and PagerDuty takes 120. */
    final long minIntervalMillis;

    AlarmFormat(long minIntervalMillis) {
        this.minIntervalMillis = minIntervalMillis;
    }

    String optionName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Neutralizes mentions and markup. Slack has escapes; Feishu and WeCom have none, so they get a look-alike character. */
    private ChatFormatter chatFormatter() {
        return switch (this) {
            case SLACK ->
                new ChatFormatter(
                        4_000,
                        text -> text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;"));
            case FEISHU ->
                new ChatFormatter(4_000, text -> text.replace('<', '＜').replace("](", "] ("));
            case WECOM -> new ChatFormatter(2_048, text -> text.replace('<', '＜'));
            default -> new ChatFormatter(4_000, text -> text);
        };
    }

    /** How many of the first alarms go into one message. */
    int batchSize(List<Alarm> alarms, long nowMillis) {
        Set<List<String>> keys = new HashSet<>();
        return switch (this) {
            case JSON, PAGERDUTY -> 1;
            case ALERTMANAGER ->
                (int) alarms.stream()
                        .takeWhile(alarm -> keys.add(alarm.dedupKey()))
                        .count();
            default -> chatFormatter().batchSize(alarms, nowMillis);
        };
    }

    /** @param secret signs the request, or is PagerDuty's routing key */
    Request request(URI uri, @Nullable String secret, List<Alarm> alarms, long nowMillis) {
        return switch (this) {
            case JSON -> new Request(uri, alarms.getFirst());
            case SLACK ->
                new Request(uri, Map.of("text", chatText(alarms, nowMillis), "mrkdwn", false, "unfurl_links", false));
            case DINGTALK, WECOM ->
                new Request(
                        secret == null ? uri : signedForDingTalk(uri, secret, nowMillis),
                        Map.of("msgtype", "text", "text", Map.of("content", chatText(alarms, nowMillis))));
            case FEISHU -> new Request(uri, forFeishu(chatText(alarms, nowMillis), secret, nowMillis / 1_000));
            case PAGERDUTY -> new Request(uri, forPagerDuty(alarms.getFirst(), Objects.requireNonNull(secret), false));
            case ALERTMANAGER ->
                new Request(
                        URI.create(uri.toString().replaceFirst("(" + ALERTS_PATH + ")?/*(?=[?#]|$)", ALERTS_PATH)),
                        alarms.stream()
                                .map(alarm -> forAlertmanager(alarm, Instant.ofEpochMilli(nowMillis)))
                                .toList());
        };
    }

    private String chatText(List<Alarm> alarms, long nowMillis) {
        return chatFormatter().format(alarms, nowMillis);
    }

    private static URI signedForDingTalk(URI uri, String secret, long nowMillis) {
        String sign = URLEncoder.encode(hmac(secret, nowMillis + "\n" + secret), UTF_8);
        return URI.create(uri + (uri.getRawQuery() == null ? "?" : "&") + "timestamp=" + nowMillis + "&sign=" + sign);
    }

    private static Map<String, Object> forFeishu(String text, @Nullable String secret, long epochSeconds) {
        Map<String, Object> body = new LinkedHashMap<>(Map.of("msg_type", "text", "content", Map.of("text", text)));
        if (secret != null) {
            body.put("timestamp", String.valueOf(epochSeconds));
            // Feishu signs an empty text, with the time in the key.
            body.put("sign", hmac(epochSeconds + "\n" + secret, ""));
        }
        return body;
    }

    private static String hmac(String key, String text) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(key.getBytes(UTF_8), mac.getAlgorithm()));
            return Base64.getEncoder().encodeToString(mac.doFinal(text.getBytes(UTF_8)));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("HmacSHA256 is not available", e);
        }
    }

    /**
     * Builds the PagerDuty request that triggers or resolves an incident. Alarms about the same finding share a deduplication key.
     *
     * @param forceResolve whether to resolve the incident even for a one-time event, which has no resolved alarm
     */
    static Map<String, Object> forPagerDuty(Alarm alarm, String routingKey, boolean forceResolve) {
        Issue finding = alarm.finding();
        String key = "lockstep-"
                + UUID.nameUUIDFromBytes(String.join("\n", alarm.dedupKey()).getBytes(UTF_8));
        if (forceResolve || alarm.hasStatus(Alarm.RESOLVED)) {
            return Map.of("routing_key", routingKey, "dedup_key", key, "event_action", "resolve");
        }
        Map<String, Object> payload = Map.of(
                "summary", ChatFormatter.truncate(alarm.summary(), MAX_SUMMARY_BYTES),
                "source", alarm.name(),
                "severity", severity(finding),
                "timestamp", finding.since().toString(),
                "class", finding.code(),
                "custom_details", details(alarm));
        return Map.of("routing_key", routingKey, "dedup_key", key, "event_action", "trigger", "payload", payload);
    }

    private static Map<String, Object> forAlertmanager(Alarm alarm, Instant sentAt) {
        Issue finding = alarm.finding();
        Map<String, String> labels = new LinkedHashMap<>(Map.of(
                "alertname", "Lockstep",
                "name", alarm.name(),
                "code", finding.code(),
                "where", finding.where(),
                "severity", severity(finding).replace("error", "critical")));
        Instant end = alarm.hasStatus(Alarm.RESOLVED) ? alarm.at() : sentAt.plus(ALERT_TTL);
        if (alarm.hasStatus(Alarm.EVENT)) {
            labels.put("at", finding.since().toString()); // keeps two failovers from being deduplicated
            end = sentAt.plus(finding.code().equals(Alarm.TEST) ? TEST_TTL : EVENT_TTL);
        }
        Instant start = finding.since().isAfter(end) ? end : finding.since(); // the clock may have been set back
        return Map.of(
                "labels",
                labels,
                "annotations",
                details(alarm),
                "startsAt",
                start.toString(),
                "endsAt",
                end.toString());
    }

    private static String severity(Issue finding) {
        return switch (finding.level()) {
            case ERROR -> "error";
            case WARN -> "warning";
            case NOTE -> "info";
        };
    }

    /**
     * The alarm's summary, impact ({@code matters}) and fix ({@code cure}). An overlong fix is omitted, since a truncated command could do
     * harm.
     */
    private static Map<String, String> details(Alarm alarm) {
        String fix = alarm.finding().cure();
        return Map.of(
                "summary", ChatFormatter.truncate(alarm.summary(), MAX_DETAIL_LENGTH),
                "description", alarm.finding().matters(),
                "cure", fix.length() > MAX_DETAIL_LENGTH ? "See the lockstep watch web page for the fix" : fix);
    }
}
