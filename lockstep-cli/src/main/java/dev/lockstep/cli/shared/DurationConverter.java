package dev.lockstep.cli.shared;

import java.time.Duration;
import java.util.Stack;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.IParameterConsumer;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;

/** Reads a time such as {@code 250ms}, {@code 2s}, {@code 1.5}, {@code 5m}; a number alone is seconds. */
public final class DurationConverter implements ITypeConverter<Duration> {
    private static final Pattern SYNTAX = Pattern.compile("(\\d{1,6}(?:\\.\\d{1,3})?)(ms|s|m|h|d|)");

    @Override
    public Duration convert(String text) {
        Matcher matcher = SYNTAX.matcher(text);
        if (!matcher.matches()) {
            throw invalid(text);
        }
        double millis = Double.parseDouble(matcher.group(1))
                * switch (matcher.group(2)) {
                    case "ms" -> 1;
                    case "m" -> 60_000;
                    case "h" -> 3_600_000;
                    case "d" -> 86_400_000;
                    default -> 1_000;
                };
        if (millis < 1) {
            throw invalid(text);
        }
        return Duration.ofMillis(Math.round(millis));
    }

    /** In the largest unit of which it is a whole number, and at least in seconds. */
    public static String format(Duration time) {
        long seconds = time.toSeconds();
        if (seconds == 0 || seconds % 60 != 0) {
            return seconds + "s";
        }
        if (seconds % 86_400 == 0) {
            return time.toDays() + "d";
        }
        return seconds % 3_600 == 0 ? time.toHours() + "h" : time.toMinutes() + "m";
    }

    private static TypeConversionException invalid(String text) {
        return new TypeConversionException(
                "'" + text + "' is not a positive duration; expected seconds, or a number with the unit ms, s, m, h"
                        + " or d, such as 500ms");
    }

    /** Takes the next argument as the option's value only if it is a time: in {@code --watch URI} it is not. */
    public static final class OptionalValueConsumer implements IParameterConsumer {
        static final String DEFAULT_VALUE = "1s";

        @Override
        public void consumeParameters(Stack<String> args, ArgSpec option, CommandSpec command) {
            boolean hasValue = !args.isEmpty() && SYNTAX.matcher(args.peek()).matches();
            try {
                option.setValue(new DurationConverter().convert(hasValue ? args.pop() : DEFAULT_VALUE));
            } catch (TypeConversionException e) {
                // For any other exception, picocli prints all arguments, passwords included.
                throw new ParameterException(command.commandLine(), String.valueOf(e.getMessage()), e);
            }
        }
    }
}
