package dev.lockstep.watch.internal.alarm;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.SecretFile;
import dev.lockstep.topology.internal.TypedPath;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.HttpProxy;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.io.UrlCredentials;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.UnknownHostException;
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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Posts alarms to a URL, in the format of one service. Secret files are re-read for each request, and error messages never contain a
 * secret.
 */
public final class WebhookReceiver implements AlarmReceiver {

    private static final Pattern OPTION_SEPARATOR = Pattern.compile(",\\s*(?=secret=|header=|[\\w-]+=(?:file|env):)");
    private static final Pattern HEADER = Pattern.compile("([\\w-]+): *([!-~][ -~]*)");

    /** Parts of the URL of this length or more are redacted from error messages. A shorter one is a word such as "send". */
    private static final int MIN_TOKEN_LENGTH = 6;

    private final AlarmFormat format;
    private final Supplier<String> url;
    private final @Nullable Supplier<String> secret;
    private final List<Supplier<String>> headers;
    private final Map<String, String> proxyEnvironment;
    private final String name;

    /** The settings of one request, with the current values of the secrets. */
    private record Target(
            URI uri,
            @Nullable String secret,
            Map<String, String> headers,
            @Nullable HttpProxy proxy,
            List<String> secretsToRedact) {}

    private WebhookReceiver(
            AlarmFormat format,
            Supplier<String> url,
            @Nullable Supplier<String> secret,
            List<Supplier<String>> headers,
            Map<String, String> proxyEnvironment) {
        this.format = format;
        this.url = url;
        this.secret = secret;
        this.headers = headers;
        this.proxyEnvironment = proxyEnvironment;
        this.name = format.optionName() + " " + resolveTarget().uri.getRawAuthority();
    }

    /**
     * The receiver of {@code --alarm-url}. It ignores the proxy variables, since the proxy may be unable to reach the URL.
     */
    public static WebhookReceiver plain(String url) {
        return new WebhookReceiver(AlarmFormat.JSON, () -> url, null, List.of(), Map.of());
    }

    /**
     * Parses the value of {@code --alarm}: {@code FORM=ADDRESS[,secret=SOURCE][,header=SOURCE]...}. FORM names the service, such as
     * {@code slack}. A SOURCE is {@code file:PATH} or {@code env:NAME}.
     */
    public static WebhookReceiver parse(String text, Map<String, String> environment) {
        String[] parts = OPTION_SEPARATOR.split(text.strip(), -1);
        String[] formatAndAddress = parts[0].split("=", 2);
        AlarmFormat format = Arrays.stream(AlarmFormat.values())
                .filter(each ->
                        formatAndAddress.length == 2 && each.optionName().equalsIgnoreCase(formatAndAddress[0]))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(
                        "Invalid value for --alarm: expected FORM=URL, where FORM is one of " + formatNames()));
        String option = "--alarm " + format.optionName();
        boolean takesSecret = List.of(AlarmFormat.DINGTALK, AlarmFormat.FEISHU, AlarmFormat.PAGERDUTY)
                .contains(format);
        Supplier<String> secret = null;
        List<Supplier<String>> headers = new ArrayList<>();
        for (int i = 1; i < parts.length; i++) {
            String[] part = parts[i].split("=", 2);
            if (part[0].equals("header")) {
                headers.add(secretSource(option + ": header", part[1], environment));
            } else if (part[0].equals("secret") && takesSecret && secret == null) {
                secret = secretSource(option + ": secret", part[1], environment);
            } else {
                throw new IllegalArgumentException("Unexpected " + part[0] + "= after the URL in " + option
                        + ": only " + (takesSecret ? "one secret= and any number of header= are" : "header= is")
                        + " allowed");
            }
        }
        if (format == AlarmFormat.PAGERDUTY && secret == null) {
            throw new IllegalArgumentException(
                    option + " requires an integration key. Add ,secret=file:PATH or ,secret=env:NAME");
        }
        Supplier<String> url = formatAndAddress[1].matches("(?s)(file|env):.*")
                ? secretSource(option + ":", formatAndAddress[1], environment)
                : () -> formatAndAddress[1];
        return new WebhookReceiver(format, url, secret, headers, environment);
    }

    private static String formatNames() {
        return Arrays.stream(AlarmFormat.values()).map(AlarmFormat::optionName).collect(Collectors.joining(", "));
    }

    private static Supplier<String> secretSource(String option, String text, Map<String, String> environment) {
        if (text.matches("env:\\w+")) {
            String value = environment
                    .getOrDefault(text.substring("env:".length()), "")
                    .strip();
            if (value.isEmpty()) {
                throw new IllegalArgumentException(
                        option + " " + text + " refers to an environment variable that is not set or is empty");
            }
            return () -> value;
        }
        if (!text.matches("file:.+")) {
            boolean isUrl = option.endsWith(":"); // unlike a secret or a header, the URL may be given literally
            throw new IllegalArgumentException(option
                    + (isUrl
                            ? " expected a URL, file:PATH or env:NAME, where NAME has only letters, digits and"
                                    + " underscores"
                            : " must be given as file:PATH or env:NAME, to keep the value out of the process list"));
        }
        Path path = TypedPath.of(text.substring("file:".length()));
        SecretFile file = new SecretFile(option, path, "");
        String initialValue = file.read();
        return Files.isRegularFile(path)
                ? file::read
                : () -> initialValue; // a shell's <(command) can be read only once
    }

    private Target resolveTarget() {
        String text = url.get().strip();
        URI uri = Http.parseUrl(
                UrlCredentials.stripFrom(text),
                "The alarm URL" + (format == AlarmFormat.JSON ? "" : " for " + format.optionName()));
        Map<String, String> requestHeaders = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        List<String> secretsToRedact = new ArrayList<>();
        UrlCredentials login = UrlCredentials.parse(text);
        if (login != null) {
            requestHeaders.put("Authorization", login.basicAuthHeader());
            secretsToRedact.add(login.password());
        }
        for (Supplier<String> header : headers) {
            Matcher line = HEADER.matcher(header.get());
            if (!line.matches()) {
                throw new IllegalArgumentException("Invalid header for --alarm " + format.optionName()
                        + ": expected a single line of ASCII, such as Authorization: Bearer TOKEN");
            }
            requestHeaders.put(line.group(1), line.group(2));
        }
        requestHeaders.values().forEach(value -> secretsToRedact.add(value.substring(value.lastIndexOf(' ') + 1)));
        String key = secret == null ? null : secret.get().strip();
        secretsToRedact.add(Objects.requireNonNullElse(key, ""));
        secretsToRedact.removeIf(String::isEmpty);
        return new Target(uri, key, requestHeaders, HttpProxy.of(uri, proxyEnvironment), secretsToRedact);
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public AlarmFormat format() {
        return format;
    }

    @Override
    public void deliver(List<Alarm> alarms, long nowMillis) throws DeliveryException {
        Target target;
        try {
            target = resolveTarget();
        } catch (IllegalArgumentException e) {
            throw DeliveryException.unavailable(Message.from(e), 0);
        }
        post(target, format.request(target.uri, target.secret, alarms, nowMillis));
        // Resolve the incident that a test alarm has opened.
        if (format == AlarmFormat.PAGERDUTY
                && alarms.getFirst().finding().code().equals(Alarm.TEST)) {
            Object resolution = AlarmFormat.forPagerDuty(
                    alarms.getFirst(), Objects.requireNonNull(target.secret), /* forceResolve= */ true);
            try {
                post(target, new AlarmFormat.Request(target.uri, resolution));
            } catch (DeliveryException e) {
                throw DeliveryException.refused(Message.of("watch.delivery.test-unresolved", e.localizableMessage()));
            }
        }
    }

    /**
     * Sends one request. It fails as "unavailable" if no other alarm would get through either (0 requests no extra pause before the retry),
     * and otherwise as "refused".
     */
    private void post(Target target, AlarmFormat.Request request) throws DeliveryException {
        Http.Response response;
        try {
            response = Http.post(
                    request.uri(),
                    target.headers,
                    Json.MAPPER.writeValueAsBytes(Json.inEnglish(request.body())),
                    target.proxy,
                    TIMEOUT);
        } catch (ConnectException e) {
            Message detail = describeConnectFailure(Objects.requireNonNullElse(e.getCause(), e));
            throw DeliveryException.unavailable(
                    target.proxy == null
                            ? Message.of("watch.delivery.unreachable", detail)
                            : Message.of("watch.delivery.unreachable-proxy", target.proxy, detail),
                    0);
        } catch (IOException | IllegalArgumentException e) { // its message may contain the secret URL
            Message detail = e instanceof SocketTimeoutException
                    ? Message.of("watch.copy.timeout")
                    : Message.verbatim(e.getClass().getSimpleName());
            throw DeliveryException.refused(
                    target.proxy == null
                            ? Message.of("watch.delivery.no-response", detail)
                            : Message.of("watch.delivery.no-response-proxy", target.proxy, detail));
        }
        // Path segments and query values may be tokens, so they are redacted from error messages too.
        Stream<String> tokens = Stream.of(
                        request.uri().getRawPath(),
                        request.uri().getPath(),
                        request.uri().getRawQuery(),
                        request.uri().getQuery())
                .filter(Objects::nonNull)
                .flatMap(part -> Arrays.stream(part.split("(^|&)[^/&=]*=|[/&]")))
                .filter(token -> token.length() >= MIN_TOKEN_LENGTH);
        WebhookResponseCheck.check(
                format,
                request.uri(),
                response,
                Stream.concat(target.secretsToRedact.stream(), tokens).toList());
    }

    /** These messages name at most the host: no path has been sent. */
    private static Message describeConnectFailure(Throwable cause) {
        if (cause instanceof UnknownHostException) {
            return Message.of("watch.copy.unknown-host"); // its message is only the name
        }
        return cause instanceof SSLException
                ? Message.join(Message.Separator.COLON, Message.verbatim("TLS"), Message.from(cause))
                : Message.from(cause);
    }
}
