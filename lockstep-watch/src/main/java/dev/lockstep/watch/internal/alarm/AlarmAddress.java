package dev.lockstep.watch.internal.alarm;

import dev.lockstep.topology.SecretFile;
import dev.lockstep.topology.TypedPath;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.HttpProxy;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.io.Login;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A URL that gets alarms by POST, in one form. Files with its secrets are read for each call, and no message repeats a secret. */
public final class AlarmAddress implements AlarmReceiver {

    private static final Pattern NEXT_PART = Pattern.compile(",\\s*(?=secret=|header=|[\\w-]+=(?:file|env):)");
    private static final Pattern HEADER = Pattern.compile("([\\w-]+): *([!-~][ -~]*)");

    /** A shorter piece of a path is a word such as "send", and no token. */
    private static final int SHORTEST_TOKEN = 6;

    private final AlarmForm form;
    private final Supplier<String> url;
    private final @Nullable Supplier<String> secret;
    private final List<Supplier<String>> headers;
    private final Map<String, String> proxies;
    private final String name;

    /** All that a call needs, as it is now. */
    private record Target(
            URI uri,
            @Nullable String secret,
            Map<String, String> headers,
            @Nullable HttpProxy proxy,
            List<String> secrets) {}

    private AlarmAddress(
            AlarmForm form,
            Supplier<String> url,
            @Nullable Supplier<String> secret,
            List<Supplier<String>> headers,
            Map<String, String> proxies) {
        this.form = form;
        this.url = url;
        this.secret = secret;
        this.headers = headers;
        this.proxies = proxies;
        this.name = form.word() + " " + target().uri.getRawAuthority();
    }

    /** The receiver of {@code --alarm-url}. It has never used the environment's proxy, which may not reach it. */
    public static AlarmAddress plain(String url) {
        return new AlarmAddress(AlarmForm.JSON, () -> url, null, List.of(), Map.of());
    }

    /** Reads {@code FORM=ADDRESS[,secret=SOURCE][,header=SOURCE]...}. */
    public static AlarmAddress parse(String text, Map<String, String> environment) {
        String[] parts = NEXT_PART.split(text.strip(), -1);
        String[] first = parts[0].split("=", 2);
        AlarmForm form = Arrays.stream(AlarmForm.values())
                .filter(each -> first.length == 2 && each.word().equalsIgnoreCase(first[0]))
                .findFirst()
                .orElseThrow(() ->
                        new IllegalArgumentException("--alarm begins with no form. Expected FORM=URL, with one of "
                                + String.join(
                                        ", ",
                                        Arrays.stream(AlarmForm.values())
                                                .map(AlarmForm::word)
                                                .toList())));
        String option = "--alarm " + form.word();
        boolean takesSecret = List.of(AlarmForm.DINGTALK, AlarmForm.FEISHU, AlarmForm.PAGERDUTY)
                .contains(form);
        Supplier<String> secret = null;
        List<Supplier<String>> headers = new ArrayList<>();
        for (int i = 1; i < parts.length; i++) {
            String[] part = parts[i].split("=", 2);
            if (part[0].equals("header")) {
                headers.add(source(option + ": header", part[1], environment));
            } else if (part[0].equals("secret") && takesSecret && secret == null) {
                secret = source(option + ": secret", part[1], environment);
            } else {
                throw new IllegalArgumentException(option + " has " + part[0] + "= after its address. Expected "
                        + (takesSecret ? "one secret=, and " : "only ") + "header=");
            }
        }
        if (form == AlarmForm.PAGERDUTY && secret == null) {
            throw new IllegalArgumentException(
                    option + " lacks the integration key. Add ,secret=file:PATH or ,secret=env:NAME");
        }
        Supplier<String> url =
                first[1].matches("(?s)(file|env):.*") ? source(option + ":", first[1], environment) : () -> first[1];
        return new AlarmAddress(form, url, secret, headers, environment);
    }

    private static Supplier<String> source(String option, String text, Map<String, String> environment) {
        if (text.matches("env:\\w+")) {
            String value = environment
                    .getOrDefault(text.substring("env:".length()), "")
                    .strip();
            if (value.isEmpty()) {
                throw new IllegalArgumentException(option + " " + text + " is not set, or is empty. Set that variable");
            }
            return () -> value;
        }
        if (!text.matches("file:.+")) {
            throw new IllegalArgumentException(option
                    + " has another form. Expected file:PATH or env:NAME, which keep it out of the process list");
        }
        Path path = TypedPath.of(text.substring("file:".length()));
        SecretFile file = new SecretFile(option, path, "");
        String first = file.read();
        return Files.isRegularFile(path) ? file::read : () -> first; // a shell's <(command) can be read only once
    }

    private Target target() {
        String text = url.get().strip();
        URI uri = Http.address(
                Login.removedFrom(text),
                "The address for alarms" + (form == AlarmForm.JSON ? "" : " to " + form.word()));
        Map<String, String> lines = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        List<String> secrets = new ArrayList<>();
        Login login = Login.in(text);
        if (login != null) {
            lines.put("Authorization", login.basic());
            secrets.add(login.password());
        }
        for (Supplier<String> header : headers) {
            Matcher line = HEADER.matcher(header.get());
            if (!line.matches()) {
                throw new IllegalArgumentException("A header of --alarm " + form.word()
                        + " is malformed. Expected one line in ASCII, such as Authorization: Bearer TOKEN");
            }
            lines.put(line.group(1), line.group(2));
        }
        lines.values().forEach(value -> secrets.add(value.substring(value.lastIndexOf(' ') + 1)));
        String key = secret == null ? null : secret.get().strip();
        secrets.add(Objects.requireNonNullElse(key, ""));
        secrets.removeIf(String::isEmpty);
        return new Target(uri, key, lines, HttpProxy.of(uri, proxies), secrets);
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public AlarmForm form() {
        return form;
    }

    @Override
    public void deliver(List<Alarm> alarms, long now) throws NotTaken {
        Target target;
        try {
            target = target();
        } catch (IllegalArgumentException e) {
            throw NotTaken.away(String.valueOf(e.getMessage()), 0);
        }
        call(target, form.request(target.uri, target.secret, alarms, now));
        if (form == AlarmForm.PAGERDUTY && alarms.get(0).finding().code().equals(Alarm.TEST)) {
            try {
                call(
                        target,
                        new AlarmForm.Request(
                                target.uri,
                                AlarmForm.forPagerDuty(alarms.get(0), Objects.requireNonNull(target.secret), true)));
            } catch (NotTaken e) {
                throw NotTaken.refused(
                        "the test arrived, but you must resolve its incident yourself: " + e.getMessage());
            }
        }
    }

    private void call(Target target, AlarmForm.Request request) throws NotTaken {
        String way = target.proxy == null ? "" : " through the proxy " + target.proxy;
        Http.Answer answer;
        try {
            answer = Http.post(
                    request.uri(),
                    target.headers,
                    Json.MAPPER.writeValueAsBytes(request.body()),
                    target.proxy,
                    TIMEOUT);
        } catch (ConnectException e) {
            // These messages name at most the host: no path has been sent.
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            throw NotTaken.away(
                    "it cannot be reached" + way + " (" + cause.getClass().getSimpleName() + ": " + cause.getMessage()
                            + ")",
                    0);
        } catch (IOException | IllegalArgumentException e) { // its message may have the address
            throw NotTaken.refused(
                    "it gave no answer" + way + " (" + e.getClass().getSimpleName() + ")");
        }
        Stream<String> tokens = Stream.of(
                        request.uri().getRawPath(),
                        request.uri().getPath(),
                        request.uri().getRawQuery(),
                        request.uri().getQuery())
                .filter(Objects::nonNull)
                .flatMap(part -> Arrays.stream(part.split("(^|&)[^/&=]*=|[/&]")))
                .filter(token -> token.length() >= SHORTEST_TOKEN);
        AlarmAnswer.check(
                form,
                request.uri(),
                answer,
                Stream.concat(target.secrets.stream(), tokens).toList());
    }
}
