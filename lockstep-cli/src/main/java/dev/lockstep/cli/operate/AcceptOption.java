package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.DurationConverter;
import dev.lockstep.cli.shared.TimeParser;
import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Doctor;
import dev.lockstep.topology.internal.Spelling;
import dev.lockstep.watch.Watch;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/**
 * The {@code --accept} option of {@code doctor} and {@code watch}, which suppresses a known finding, optionally for one deployment or
 * server, or until a date.
 */
final class AcceptOption {

    private static final String EXAMPLE =
            "such as shop=empty-restart, or 'replica-down at 10.0.0.3:6379 until 2027-01-15'";

    /** Groups: 1 name, 2 code, 3 server, 4 "until" or "for", 5 date or duration. */
    private static final Pattern SYNTAX =
            Pattern.compile("(?is)(?:(.+?)\\s*=\\s*)?([a-z_-]+)(?:\\s+at\\s+(.+?))?(?:\\s+(until|for)\\s+(.+))?");

    @Option(
            names = "--accept",
            paramLabel = "[NAME=]CODE",
            description = "Acknowledge a known finding by its code. The finding is listed as accepted but otherwise"
                    + " ignored. The code can be followed by 'at SERVER' and 'until DATE'. Can be repeated.",
            order = 20)
    private List<String> texts = new ArrayList<>();

    /** @throws IllegalArgumentException if a value is malformed, or has an unknown code */
    List<Acceptance> parseAll() {
        return texts.stream().map(text -> parse(text, Instant.now())).toList();
    }

    /** @param names the names of all deployments and backups that the command examines */
    AcceptedFindings newFilter(List<String> names) {
        List<Acceptance> all = parseAll();
        all.forEach(each -> each.requireAmong(names));
        return new AcceptedFindings(all, Instant.now());
    }

    static Acceptance parse(String text, Instant now) {
        Matcher parts = SYNTAX.matcher(text.strip());
        if (!parts.matches()) { // the text may be a URI with its password
            throw new IllegalArgumentException(
                    "Invalid value for --accept: expected [NAME=]CODE [at SERVER] [until DATE], " + EXAMPLE);
        }
        String code = requireKnownCode(parts.group(2).toLowerCase(Locale.ROOT).replace('_', '-'));
        try {
            if ("for".equalsIgnoreCase(parts.group(4))) {
                Instant end = now.plus(new DurationConverter().convert(parts.group(5)))
                        .truncatedTo(ChronoUnit.SECONDS);
                throw new IllegalArgumentException("--accept " + code
                        + ": 'for DURATION' is not supported. Specify an end time instead: 'until " + end
                        + "'");
            }
            return new Acceptance(
                    parts.group(1),
                    code,
                    parts.group(3),
                    parts.group(5) == null ? null : parseExpiry(parts.group(5), now));
        } catch (TypeConversionException | DateTimeException e) {
            throw new IllegalArgumentException(
                    "--accept " + code
                            + " has an invalid end date. Expected a value such as 'until 2027-01-15' or 'until"
                            + " 2027-01-15T18:00Z'",
                    e);
        }
    }

    /** A day without a time lasts to its end, in UTC. */
    private static Instant parseExpiry(String text, Instant now) {
        return text.matches("\\d{4}-\\d\\d-\\d\\d")
                ? LocalDate.parse(text).plusDays(1).atStartOfDay(ZoneOffset.UTC).toInstant()
                : TimeParser.parse(text, now);
    }

    private static String requireKnownCode(String code) {
        List<String> known = Stream.of(Doctor.codes(), BackupReport.CODES, Watch.codes())
                .flatMap(List::stream)
                .toList();
        if (!known.contains(code)) {
            List<String> suggestions = Spelling.nearest(code, known);
            throw new IllegalArgumentException("Unknown finding code '" + code + "' for --accept. "
                    + (suggestions.isEmpty()
                            ? "Expected a code that doctor or watch reports, such as replica-down"
                            : "Did you mean " + String.join(" or ", suggestions) + "?"));
        }
        return code;
    }
}
