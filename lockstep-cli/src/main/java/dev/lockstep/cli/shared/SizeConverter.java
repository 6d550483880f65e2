package dev.lockstep.cli.shared;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** A number of bytes as people write it: {@code 512M} or {@code 8G}, in powers of 1024; a number alone is bytes. */
public final class SizeConverter implements ITypeConverter<Long> {
    private static final Pattern SYNTAX = Pattern.compile("(\\d{1,15})([KMGT]?)(?:I?B)?");
    private static final String UNITS = "KMGT";
    private static final int UNIT_FACTOR = 1024;

    @Override
    public Long convert(String text) {
        Matcher matcher = SYNTAX.matcher(text.toUpperCase(Locale.ROOT));
        if (!matcher.matches()) {
            throw invalid(text);
        }
        long bytes = Long.parseLong(matcher.group(1));
        try {
            int steps = matcher.group(2).isEmpty() ? 0 : UNITS.indexOf(matcher.group(2)) + 1;
            for (int i = 0; i < steps; i++) {
                bytes = Math.multiplyExact(bytes, UNIT_FACTOR);
            }
        } catch (ArithmeticException _) {
            throw invalid(text);
        }
        if (bytes < 1) {
            throw invalid(text);
        }
        return bytes;
    }

    private static TypeConversionException invalid(String text) {
        return new TypeConversionException("'" + text
                + "' is not a positive size; expected bytes, or a number with the suffix K, M, G or T, such as 8G");
    }

    /** Formats bytes with one decimal, in the largest unit that gives a number of at least 1. */
    public static String format(long bytes) {
        if (bytes < UNIT_FACTOR) {
            return bytes + " B";
        }
        double amount = bytes;
        int unit = -1;
        while (unit < UNITS.length() - 1 && Math.round(amount * 10) >= UNIT_FACTOR * 10L) {
            amount /= UNIT_FACTOR;
            unit++;
        }
        return String.format(Locale.ROOT, "%.1f %siB", amount, UNITS.charAt(unit));
    }
}
