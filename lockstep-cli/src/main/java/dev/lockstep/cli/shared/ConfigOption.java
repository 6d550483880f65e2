package dev.lockstep.cli.shared;

import dev.lockstep.cli.shared.ConfigFile.Entry;
import dev.lockstep.topology.internal.Spelling;
import dev.lockstep.topology.internal.TypedPath;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.Stack;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.IParameterConsumer;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/**
 * The option that reads a command's other options from a file. A key is the long name of an option, or the name of the field that takes
 * the positional parameters.
 */
public final class ConfigOption {

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = "Read options from this YAML file, one 'name: value' per line. Options on the command line"
                    + " take precedence.",
            parameterConsumer = Expansion.class,
            order = 50)
    @SuppressWarnings("UnusedVariable") // the consumer acts on it
    private @Nullable Path file;

    /** Rewrites picocli's error message to name the file and line, if the invalid value came from the configuration file. */
    static String withFilePosition(ParameterException failure, String message) {
        OptionSpec config = failure.getCommandLine().getCommandSpec().findOption("--config");
        Entry entry = config != null && config.parameterConsumer() instanceof Expansion expansion
                ? expansion.fromFile.get(failure.getArgSpec())
                : null;
        return entry == null
                ? message
                : errorMessage(
                        entry,
                        "has an invalid value: " + message.replaceFirst("^Invalid value for option [^:]*: ", ""));
    }

    /** Adds the file's options to the arguments, so that picocli treats them as if they were typed. */
    @SuppressWarnings("JdkObsolete") // picocli's Stack
    static final class Expansion implements IParameterConsumer {
        /** The entries that the command line has not replaced. */
        private final Map<ArgSpec, Entry> fromFile = new LinkedHashMap<>();

        @Override
        public void consumeParameters(Stack<String> args, ArgSpec config, CommandSpec command) {
            try {
                if (args.isEmpty()) {
                    throw new IllegalArgumentException("--config requires a file name");
                }
                Path file = TypedPath.of(args.pop());
                Set<ArgSpec> onCommandLine = laterArguments(args, command);
                if (onCommandLine.contains(config)) {
                    throw new IllegalArgumentException("--config can be specified only once");
                }
                onCommandLine.addAll(command.commandLine().getParseResult().matchedArgs());
                Map<String, ArgSpec> keys = argumentsByKey(command, config);
                fromFile.putAll(byArgument(new ConfigFile(file, key -> label(keys.get(key))).read(), keys));
                fromFile.keySet().removeAll(onCommandLine);
                List<String> words = new ArrayList<>();
                fromFile.forEach((argument, entry) ->
                        entry.values().forEach(value -> words.addAll(toArguments(entry, argument, value))));
                args.addAll(words.reversed());
            } catch (IllegalArgumentException e) {
                // For any other exception, picocli prints all arguments, passwords included.
                throw new ParameterException(command.commandLine(), String.valueOf(e.getMessage()), e);
            }
        }
    }

    /**
     * The options and parameters on the rest of the command line. {@code reversed} is picocli's stack, whose last element is the next word.
     */
    private static Set<ArgSpec> laterArguments(List<String> reversed, CommandSpec command) {
        Set<ArgSpec> onCommandLine = new HashSet<>();
        boolean isValue = false;
        for (int i = reversed.size() - 1; i >= 0; i--) {
            String word = reversed.get(i);
            OptionSpec option = command.optionsMap().get(word.replaceFirst("(?s)=.*", ""));
            if (isValue) {
                isValue = false;
            } else if (option == null) {
                onCommandLine.addAll(command.positionalParameters());
            } else {
                onCommandLine.add(option);
                isValue = option.arity().min() > 0 && !word.contains("=");
            }
        }
        return onCommandLine;
    }

    private static Map<String, ArgSpec> argumentsByKey(CommandSpec command, ArgSpec config) {
        Map<String, ArgSpec> keys = new TreeMap<>();
        command.optionsMap().forEach((name, option) -> {
            if (name.startsWith("--") && !option.equals(config) && !option.usageHelp() && !option.versionHelp()) {
                keys.put(name.substring(2), option);
            }
        });
        command.positionalParameters().forEach(each -> keys.put(((Field) each.userObject()).getName(), each));
        return keys;
    }

    private static String label(@Nullable ArgSpec argument) {
        return argument == null ? "" : argument.paramLabel();
    }

    private static Map<ArgSpec, Entry> byArgument(List<Entry> entries, Map<String, ArgSpec> keys) {
        Map<ArgSpec, Entry> seen = new LinkedHashMap<>();
        for (Entry entry : entries) {
            ArgSpec argument = keys.get(entry.key());
            if (argument == null) {
                List<String> suggestions = Spelling.nearest(entry.key(), keys.keySet());
                throw invalid(
                        entry,
                        suggestions.isEmpty()
                                ? "is unknown. Valid options: " + String.join(", ", keys.keySet())
                                : "is unknown. Did you mean " + String.join(" or ", suggestions) + "?");
            }
            if (seen.put(argument, entry) != null) {
                throw invalid(
                        entry,
                        "is specified twice; keep one entry"
                                + (argument.isMultiValue() ? " and list all values in it, as in [a, b]" : ""));
            }
            if (entry.values().size() != 1 && !argument.isMultiValue()) {
                throw invalid(entry, "takes a single value, not a list");
            }
            if (argument.isMultiValue()
                    && entry.unquoted().stream().anyMatch(value -> value.matches("(?s).*[，、；].*"))) {
                LoggerFactory.getLogger(ConfigOption.class)
                        .warn(errorMessage(
                                entry,
                                "contains a full-width comma or semicolon, which is treated as part of the"
                                        + " value. Write several values as a list, such as ['a', 'b']. If it is"
                                        + " one value, put it in quotes"));
            }
            if (argument.isMultiValue()
                    && entry.unquoted().stream().anyMatch(value -> looksLikeSeveralValues(value, argument))) {
                throw invalid(
                        entry,
                        "appears to contain several values. Write them as a list, such as ['a', 'b']."
                                + " If it is one value, put it in quotes");
            }
        }
        return seen;
    }

    /**
     * Detects a list without dashes or brackets, which YAML reads as one value. As a key pattern, that value would silently match nothing.
     */
    private static boolean looksLikeSeveralValues(String value, ArgSpec argument) {
        return !value.contains("://") // a URI may have commas and a name with blanks, and is checked anyway
                && (value.chars().anyMatch(Character::isWhitespace)
                        || (value.contains(",") && argument.splitRegex().isEmpty()));
    }

    private static List<String> toArguments(Entry entry, ArgSpec argument, String value) {
        if (argument.typeInfo().isBoolean()) {
            return switch (value.toLowerCase(Locale.ROOT)) {
                case "true", "yes", "on" -> List.of("--" + entry.key());
                case "false", "no", "off" ->
                    argument instanceof OptionSpec option && option.negatable()
                            ? List.of("--" + entry.key() + "=false")
                            : List.of();
                default -> throw invalid(entry, "must be true or false");
            };
        }
        return List.of(argument.isOption() ? "--" + entry.key() + "=" + value : value);
    }

    private static IllegalArgumentException invalid(Entry entry, String reason) {
        return new IllegalArgumentException(errorMessage(entry, reason));
    }

    private static String errorMessage(Entry entry, String reason) {
        return entry.location() + ": " + ConfigFile.describeOption(entry.key()) + " " + reason;
    }
}
