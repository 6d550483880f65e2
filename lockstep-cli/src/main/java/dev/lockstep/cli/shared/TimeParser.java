package dev.lockstep.cli.shared;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.Month;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine.TypeConversionException;

/**
 * Parses a point in time: a date and time with a zone, an epoch timestamp, or a phrase such as "10 minutes ago". Rejects ambiguous input.
 */
public final class TimeParser {
    /* A time without a zone is refused, because the machine that restores may be in another zone than its user thinks. */

    private static final String TIME_OF_DAY = "\\d{1,2}:\\d\\d(?::\\d\\d(?:[.,]\\d{0,9})?)?(?: ?[AP]M)?";
    private static final String WEEKDAY = "^(MON|TUE|WED|THU|FRI|SAT|SUN)[A-Z]*,? ";
    /** Groups: 1 year, 2 month, 3 day, 4 hour, 5 minute, 6 seconds, 7 AM or PM, 8 zone. */
    private static final Pattern DATE_TIME = Pattern.compile("(\\d{4})-(\\d\\d|[A-Z]{3,9})-(\\d{1,2})[T ]"
            + "(\\d{1,2}):(\\d\\d)(?::(\\d\\d(?:[.,]\\d{0,9})?))?(?: ?([AP]M))? ?((?:[A-Z+-]\\S*)?)");

    private static final Pattern AMOUNT_AND_UNIT = Pattern.compile("(\\d{1,6}(?:\\.\\d{1,3})?|AN? ) ?"
            + "(S(?:EC(?:OND)?S?)?|M(?:IN(?:UTE)?S?)?|H(?:(?:OU)?RS?)?|D(?:AYS?)?|W(?:EEKS?)?) ?");

    /** The abbreviations of each zone's standard time and summer time. */
    private static final Map<String, String> ABBREVIATIONS = Map.ofEntries(
            Map.entry("WET WEST", "Europe/Lisbon"),
            Map.entry("GMT BST", "Europe/London"),
            Map.entry("CET CEST", "Europe/Berlin"),
            Map.entry("EET EEST", "Europe/Athens"),
            Map.entry("MSK", "Europe/Moscow"),
            Map.entry("WAT", "Africa/Lagos"),
            Map.entry("CAT", "Africa/Maputo"),
            Map.entry("EAT", "Africa/Nairobi"),
            Map.entry("SAST", "Africa/Johannesburg"),
            Map.entry("PKT", "Asia/Karachi"),
            Map.entry("WIB", "Asia/Jakarta"),
            Map.entry("HKT", "Asia/Hong_Kong"),
            Map.entry("JST", "Asia/Tokyo"),
            Map.entry("KST", "Asia/Seoul"),
            Map.entry("AWST", "Australia/Perth"),
            Map.entry("ACST ACDT", "Australia/Adelaide"),
            Map.entry("AEST AEDT", "Australia/Sydney"),
            Map.entry("NZST NZDT", "Pacific/Auckland"),
            Map.entry("HST", "Pacific/Honolulu"),
            Map.entry("AKST AKDT", "America/Anchorage"),
            Map.entry("PST PDT", "America/Los_Angeles"),
            Map.entry("MST MDT", "America/Denver"),
            Map.entry("EST EDT", "America/New_York"));

    /** The abbreviations that {@code date} prints for several zones. */
    private static final Map<String, String> AMBIGUOUS = Map.of(
            "CST", "America/Chicago, Asia/Shanghai or America/Havana",
            "CDT", "America/Chicago or America/Havana",
            "IST", "Asia/Kolkata, Europe/Dublin or Asia/Jerusalem",
            "PST", "America/Los_Angeles or Asia/Manila");

    private final String input;

    private TimeParser(String input) {
        this.input = input;
    }

    /**
     * @param now the time from which "10 minutes ago" counts
     * @throws TypeConversionException with a message that says how to write the time
     */
    public static Instant parse(String text, Instant now) {
        TimeParser parser = new TimeParser(text);
        String normalized = text.toUpperCase(Locale.ROOT)
                .replaceAll("[\\s\\h]+", " ")
                .replaceFirst("\\([^()]*\\)$", "") // restore prints the Unix time there
                .strip();
        if (normalized.matches("@?\\d{9,10}(\\.\\d{1,9})?")) {
            return Instant.ofEpochMilli(new BigDecimal(normalized.replace("@", ""))
                    .movePointRight(3)
                    .longValue());
        }
        if (normalized.matches("\\d{13}")) {
            return Instant.ofEpochMilli(Long.parseLong(normalized));
        }
        if (normalized.matches("(?:" + AMOUNT_AND_UNIT + "){1,5}AGO")) {
            return now.minusMillis(AMOUNT_AND_UNIT
                    .matcher(normalized)
                    .results()
                    .mapToLong(TimeParser::millis)
                    .sum());
        }
        try {
            return parser.parseDateTime(normalized);
        } catch (DateTimeException e) {
            throw parser.invalid("is not a valid time: " + e.getMessage());
        }
    }

    private static long millis(MatchResult span) {
        double count = span.group(1).startsWith("A") ? 1 : Double.parseDouble(span.group(1));
        return Math.round(count
                * switch (span.group(2).charAt(0)) {
                    case 'S' -> 1_000;
                    case 'M' -> 60_000;
                    case 'H' -> 3_600_000;
                    case 'D' -> 86_400_000;
                    default -> 604_800_000;
                });
    }

    private Instant parseDateTime(String normalized) {
        Matcher match = DATE_TIME.matcher(toIsoOrder(normalized.replaceFirst(WEEKDAY, "")));
        if (!match.matches()) {
            throw invalid("is not a timestamp with a time zone; expected a value such as 2026-12-22T14:30:00Z,"
                    + " '2026-12-22 15:30 Europe/Berlin' or '10 minutes ago', a Unix timestamp, or the name"
                    + " of a restore point");
        }
        String seconds = Objects.requireNonNullElse(match.group(6), "0").replace(',', '.');
        LocalDateTime localTime = LocalDateTime.of(
                Integer.parseInt(match.group(1)),
                month(match.group(2)),
                Integer.parseInt(match.group(3)),
                hour(match),
                Integer.parseInt(match.group(5)),
                new BigDecimal(seconds).intValue(),
                new BigDecimal(seconds)
                        .remainder(BigDecimal.ONE)
                        .movePointRight(9)
                        .intValue());
        if (normalized.matches(WEEKDAY + ".*")
                && !localTime.getDayOfWeek().name().startsWith(normalized.substring(0, 3))) {
            throw invalid("has the wrong weekday: " + localTime.toLocalDate() + " is a "
                    + localTime.getDayOfWeek().name().charAt(0)
                    + localTime.getDayOfWeek().name().substring(1).toLowerCase(Locale.ROOT)
                    + ". Correct or omit the weekday");
        }
        return localTime.toInstant(offset(localTime, match.group(8)));
    }

    /** Brings the compact form, and those of {@code date} and of mail, into the order of ISO 8601. */
    private static String toIsoOrder(String normalized) {
        return normalized
                .replaceFirst("^(\\d{4})(\\d\\d)(\\d\\d)T(\\d\\d)(\\d\\d)(\\d\\d)", "$1-$2-$3 $4:$5:$6")
                .replaceFirst("^(\\d{1,2}) ([A-Z]+),? ", "$2 $1 ")
                .replaceFirst("^([A-Z]+) (\\d{1,2}),? (\\d{4}),? ", "$3-$1-$2 ")
                .replaceFirst("^([A-Z]+) (\\d{1,2}) (" + TIME_OF_DAY + "(?: \\S+)?) (\\d{4})", "$4-$1-$2 $3");
    }

    private static Month month(String word) {
        return Arrays.stream(Month.values())
                .filter(month -> month.name().startsWith(word) || word.matches("0?" + month.getValue()))
                .findFirst()
                .orElseThrow(() ->
                        new DateTimeException("expected a month from 1 to 12 or its English name, but got " + word));
    }

    private static int hour(MatchResult match) {
        int hour = Integer.parseInt(match.group(4));
        if (match.group(7) == null) {
            return hour;
        }
        if (hour < 1 || hour > 12) {
            throw new DateTimeException("expected an hour from 1 to 12 before " + match.group(7));
        }
        return hour % 12 + (match.group(7).equals("PM") ? 12 : 0);
    }

    private ZoneOffset offset(LocalDateTime localTime, String zone) {
        if (zone.isEmpty()) {
            throw invalid("has no time zone. Add one, as in '" + localTime + " UTC', '" + localTime + " +01:00' or '"
                    + localTime + " Europe/Berlin'");
        }
        if (zone.matches("Z|UTC?|GMT")) {
            return ZoneOffset.UTC;
        }
        if (zone.matches("(UTC|GMT)?[+-][\\d:]+")) {
            // Strip a UTC or GMT prefix, and pad a one-digit hour: +1:00 becomes +01:00.
            return ZoneOffset.of(zone.replaceFirst("^[A-Z]+", "").replaceFirst("^(.)(\\d:)", "$10$2"));
        }
        if (AMBIGUOUS.containsKey(zone)) {
            throw invalid("has an ambiguous time zone. Replace " + zone + " with a UTC offset such as +01:00, or"
                    + " with the zone that you mean: " + AMBIGUOUS.get(zone));
        }
        for (Map.Entry<String, String> region : ABBREVIATIONS.entrySet()) {
            // The index is 0 for standard time and 1 for summer time, which is also the number of hours to add.
            int dstHours = List.of(region.getKey().split(" ", -1)).indexOf(zone);
            if (dstHours >= 0) {
                return abbreviationOffset(localTime, zone, ZoneId.of(region.getValue()), dstHours);
            }
        }
        return ZoneId.getAvailableZoneIds().stream()
                .filter(name -> name.contains("/") && name.equalsIgnoreCase(zone))
                .findFirst()
                .map(name -> regionOffset(localTime, ZoneId.of(name)))
                .orElseThrow(() -> invalid("has an unknown time zone " + zone
                        + "; expected UTC, an offset such as +01:00, or a zone ID such as Europe/Berlin"));
    }

    /**
     * The offset of an abbreviation. Rejects one that the region did not use at that time, such as CET in July, since the user may mean
     * either the fixed offset or the region's local time.
     */
    private ZoneOffset abbreviationOffset(LocalDateTime localTime, String abbreviation, ZoneId region, int dstHours) {
        ZoneRules rules = region.getRules();
        ZoneOffset named = ZoneOffset.ofTotalSeconds(
                rules.getStandardOffset(localTime.atZone(region).toInstant()).getTotalSeconds() + 3600 * dstHours);
        if (!rules.isValidOffset(localTime, named)) {
            throw invalid("is ambiguous, because " + region + " did not use " + abbreviation + " on that date. Use "
                    + formatAlternatives(localTime, List.of(named, regionOffset(localTime, region))));
        }
        return named;
    }

    private ZoneOffset regionOffset(LocalDateTime localTime, ZoneId region) {
        ZoneOffsetTransition change = region.getRules().getTransition(localTime);
        if (change == null) {
            return region.getRules().getOffset(localTime);
        }
        throw invalid((change.isGap() ? "does not exist" : "is ambiguous") + " because of a clock change in " + region
                + ". Use "
                + formatAlternatives(localTime, List.of(change.getOffsetBefore(), change.getOffsetAfter())));
    }

    private static String formatAlternatives(LocalDateTime localTime, List<ZoneOffset> offsets) {
        return offsets.stream()
                .map(offset -> localTime.atOffset(offset).toString())
                .collect(Collectors.joining(" or "));
    }

    private TypeConversionException invalid(String reason) {
        return new TypeConversionException("'" + input + "' " + reason);
    }
}
