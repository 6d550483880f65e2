package dev.lockstep.watch.internal.alarm;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.Json;
import java.net.URI;
import java.util.Collection;
import java.util.Comparator;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/**
 * Determines from a webhook's HTTP response whether it accepted an alarm. Some chat bots reject with status 200 and an error code in the
 * body.
 */
final class WebhookResponseCheck {

    private static final Set<Integer> RETRYABLE_STATUSES = Set.of(408, 429, 502, 503, 504);

    /** Too many messages: two codes of DingTalk, one of Feishu, and one of WeCom. */
    private static final Set<Long> RATE_LIMIT_CODES = Set.of(130_101L, 410_100L, 11_232L, 45_009L);

    /**
     * Recognizes a chat bot that was configured as a plain JSON URL. At other URLs a code in the body may mean anything, such as 200 for
     * success.
     */
    private static final Map<String, AlarmFormat> FORMAT_BY_BOT_PATH = Map.of(
            "/robot/send", AlarmFormat.DINGTALK,
            "/open-apis/bot/", AlarmFormat.FEISHU,
            "/cgi-bin/webhook/send", AlarmFormat.WECOM);

    private static final long MINUTE_MILLIS = 60_000;
    private static final long MAX_RETRY_AFTER_MILLIS = 10 * MINUTE_MILLIS;
    private static final int MAX_EXCERPT_BYTES = 200;

    private WebhookResponseCheck() {}

    /**
     * Throws unless the alarm was accepted. The exception is "unavailable", with a minimum pause before the retry, if the service is down
     * or rate-limited; otherwise it is "refused".
     *
     * @param secrets redacted from the response before it is quoted
     */
    static void check(AlarmFormat sentFormat, URI uri, Http.Response response, Collection<String> secrets)
            throws DeliveryException {
        // A plain JSON URL that belongs to a known chat bot is checked by that bot's rules.
        AlarmFormat format = sentFormat != AlarmFormat.JSON
                ? sentFormat
                : FORMAT_BY_BOT_PATH.entrySet().stream()
                        .filter(bot -> uri.getRawPath().contains(bot.getKey()))
                        .map(Map.Entry::getValue)
                        .findFirst()
                        .orElse(sentFormat);
        JsonNode json = parseOrMissing(response.body());
        JsonNode code = firstPresent(json, "errcode", "code", "StatusCode");
        if (response.status() / 100 == 2 && isAccepted(format, response, json, code)) {
            return;
        }
        String excerpt = format == AlarmFormat.JSON ? "" : redactedExcerpt(response.body(), json, secrets);
        Message returned = code.isIntegralNumber()
                ? Message.of("watch.delivery.status-code", response.status(), code)
                : Message.of("watch.delivery.status", response.status());
        Message reason = Message.join(
                Separator.PERIOD,
                excerpt.isEmpty() && response.status() / 100 == 2
                        ? Message.of("watch.delivery.unconfirmed", returned)
                        : Message.join(Separator.COLON, returned, Message.verbatim(excerpt)),
                format == sentFormat ? Message.EMPTY : Message.of("watch.delivery.format", format.optionName()));
        if (RETRYABLE_STATUSES.contains(response.status())) {
            String seconds = response.retryAfter();
            boolean hasRetryAfter = seconds != null && seconds.matches("\\d{1,9}");
            throw DeliveryException.unavailable(
                    reason, hasRetryAfter ? Math.min(Long.parseLong(seconds) * 1_000, MAX_RETRY_AFTER_MILLIS) : 0);
        }
        throw RATE_LIMIT_CODES.contains(code.asLong(0))
                ? DeliveryException.unavailable(reason, MINUTE_MILLIS)
                : DeliveryException.refused(reason);
    }

    private static boolean isAccepted(AlarmFormat format, Http.Response response, JsonNode json, JsonNode code) {
        return switch (format) {
            case JSON ->
                !json.has("errmsg")
                        || Set.of(0L, 200L).contains(json.path("errcode").asLong(0));
            case SLACK ->
                response.body().matches("(ok)?")
                        || firstPresent(json, "ok", "success").asBoolean(false);
            case DINGTALK, FEISHU, WECOM -> code.asString("").equals("0");
            case PAGERDUTY -> response.status() == 202;
            case ALERTMANAGER -> !response.body().startsWith("<"); // a page of a proxy, such as its login
        };
    }

    private static JsonNode parseOrMissing(String body) {
        try {
            return Json.MAPPER.readTree(body);
        } catch (JacksonException plainText) {
            return Json.MAPPER.missingNode();
        }
    }

    private static JsonNode firstPresent(JsonNode json, String... fields) {
        return Stream.of(fields)
                .filter(json::hasNonNull)
                .map(json::path)
                .findFirst()
                .orElse(Json.MAPPER.missingNode());
    }

    private static String redactedExcerpt(String body, JsonNode json, Collection<String> secrets) {
        JsonNode message = firstPresent(json, "errmsg", "msg", "errors", "message", "error");
        String text;
        if (json.isObject()) {
            text = message.isString() ? message.asString() : message.toString();
        } else if (body.startsWith("<")) {
            text = ""; // an HTML page
        } else {
            text = body;
        }
        for (String secret : secrets.stream()
                .sorted(Comparator.comparingInt(String::length).reversed())
                .toList()) {
            text = text.replace(secret, "***");
        }
        return ChatFormatter.truncate(text.replaceAll("\\p{Cntrl}+", " "), MAX_EXCERPT_BYTES);
    }
}
