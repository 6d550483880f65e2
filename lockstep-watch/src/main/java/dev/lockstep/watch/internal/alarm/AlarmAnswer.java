package dev.lockstep.watch.internal.alarm;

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

/** Reads from a service's answer whether it took a message. The robots refuse with status 200, and a code in the body. */
final class AlarmAnswer {

    private static final Set<Integer> BUSY = Set.of(408, 429, 502, 503, 504);

    /** Too many messages: two codes of DingTalk, one of Feishu, and one of WeCom. */
    private static final Set<Long> TOO_FAST = Set.of(130_101L, 410_100L, 11_232L, 45_009L);

    /** Users name a robot also without its form. Elsewhere a code in the body may mean anything, such as 200 for success. */
    private static final Map<String, AlarmForm> ROBOTS = Map.of(
            "/robot/send", AlarmForm.DINGTALK,
            "/open-apis/bot/", AlarmForm.FEISHU,
            "/cgi-bin/webhook/send", AlarmForm.WECOM);

    private static final long MINUTE = 60_000;
    private static final long LONGEST_PAUSE = 10 * MINUTE;
    private static final int LONGEST_QUOTE = 200;

    private AlarmAnswer() {}

    /** @param secrets are struck from what the service says */
    static void check(AlarmForm sent, URI uri, Http.Answer answer, Collection<String> secrets) throws NotTaken {
        AlarmForm form = sent != AlarmForm.JSON
                ? sent
                : ROBOTS.entrySet().stream()
                        .filter(robot -> uri.getRawPath().contains(robot.getKey()))
                        .map(Map.Entry::getValue)
                        .findFirst()
                        .orElse(sent);
        JsonNode json = parsed(answer.body());
        JsonNode code = first(json, "errcode", "code", "StatusCode");
        if (answer.status() / 100 == 2 && confirms(form, answer, json, code)) {
            return;
        }
        String quote = form == AlarmForm.JSON ? "" : quote(answer.body(), json, secrets);
        String why = "it answered with status " + answer.status()
                + (code.isIntegralNumber() ? " and code " + code : "")
                + (!quote.isEmpty()
                        ? ": " + quote
                        : answer.status() / 100 == 2 ? ", and did not confirm the message" : "")
                + (form == sent ? "" : ". Name its form: --alarm " + form.word() + "=URL");
        if (BUSY.contains(answer.status())) {
            String seconds = answer.retryAfter();
            boolean named = seconds != null && seconds.matches("\\d{1,9}");
            throw NotTaken.away(why, named ? Math.min(Long.parseLong(seconds) * 1_000, LONGEST_PAUSE) : 0);
        }
        throw TOO_FAST.contains(code.asLong(0)) ? NotTaken.away(why, MINUTE) : NotTaken.refused(why);
    }

    private static boolean confirms(AlarmForm form, Http.Answer answer, JsonNode json, JsonNode code) {
        return switch (form) {
            case JSON ->
                !json.has("errmsg")
                        || Set.of(0L, 200L).contains(json.path("errcode").asLong(0));
            case SLACK ->
                answer.body().matches("(ok)?") || first(json, "ok", "success").asBoolean(false);
            case DINGTALK, FEISHU, WECOM -> code.asString("").equals("0");
            case PAGERDUTY -> answer.status() == 202;
            case ALERTMANAGER -> !answer.body().startsWith("<"); // a page of a proxy, such as its login
        };
    }

    private static JsonNode parsed(String body) {
        try {
            return Json.MAPPER.readTree(body);
        } catch (JacksonException plainText) {
            return Json.MAPPER.missingNode();
        }
    }

    private static JsonNode first(JsonNode json, String... fields) {
        return Stream.of(fields)
                .filter(json::hasNonNull)
                .map(json::path)
                .findFirst()
                .orElse(Json.MAPPER.missingNode());
    }

    private static String quote(String body, JsonNode json, Collection<String> secrets) {
        JsonNode words = first(json, "errmsg", "msg", "errors", "message", "error");
        String text = json.isObject()
                ? words.isString() ? words.asString() : words.toString()
                : body.startsWith("<") ? "" : body;
        for (String secret : secrets.stream()
                .sorted(Comparator.comparing(String::length).reversed())
                .toList()) {
            text = text.replace(secret, "***");
        }
        return ChatText.cut(text.replaceAll("\\p{Cntrl}+", " "), LONGEST_QUOTE);
    }
}
