package dev.lockstep.cli.shared;

import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The options that every command has, and the form of its help. {@code -h} means help, not the host as in redis-cli: the URI names the
 * host.
 */
@Command(versionProvider = VersionProvider.class, sortOptions = false, abbreviateSynopsis = true)
public final class CommonOptions {
    /** A password in the user info or in an option of a URI. {@code user:@host} has none. */
    private static final Pattern URI_WITH_PASSWORD = Pattern.compile(
            "(?i)(?:redis|valkey)[a-z+-]*://(?:(?:[^:/?#]+|[^:/?#]*:[^/?#]+)@|.*[?&]\\w*password=[^&#])");

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Print this help.",
            order = 101)
    @SuppressWarnings("UnusedVariable") // picocli acts on it by itself
    private boolean help;

    @Option(names = "--version", versionHelp = true, description = "Print the version.", order = 102)
    @SuppressWarnings("UnusedVariable") // as above
    private boolean version;

    @Option(
            names = "--color",
            paramLabel = "WHEN",
            description = "When to use colors: always, never or auto. Default: auto (on a terminal, unless"
                    + " NO_COLOR is set).",
            order = 103)
    private Color color = Color.AUTO;

    @Option(names = "--verbose", description = "Log progress to stderr.", order = 104)
    private boolean verbose;

    @Option(names = "--debug", description = "Log details and stack traces to stderr.", order = 105)
    private boolean debug;

    @Spec(Spec.Target.MIXEE)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private CommandSpec command;

    /** Not an annotated field, because each command describes it in its own words. Null for a command without JSON. */
    private @Nullable OptionSpec json;

    private boolean service;

    /** The common options and {@code --json}, which the command's help shows at this order and with this description. */
    public static CommonOptions withJson(int order, String description) {
        CommonOptions options = new CommonOptions();
        options.json = OptionSpec.builder("--json")
                .description(description)
                .order(order)
                .initialValue(false)
                .build();
        return options;
    }

    /** Picocli calls this when it reads the mixin. */
    @Spec
    void addJsonTo(CommandSpec mixin) {
        if (json != null) {
            mixin.addOption(json);
        }
    }

    /** Sets the log level that the options ask for, and returns where to print. */
    public Output output() {
        return output(false);
    }

    /**
     * Sets up logging, and returns where to print.
     *
     * @param asService whether the command runs as a service. Events and failures are then logged with timestamps
     */
    public Output output(boolean asService) {
        service = asService;
        if (debug || verbose) {
            Log.enableVerbose(debug);
        }
        if (service) {
            Log.useServiceFormat();
        }
        boolean asJson = json != null && json.<Boolean>getValue();
        return new Output(command.commandLine().getOut(), command.commandLine().getErr(), color, asJson, service);
    }

    /**
     * Warns if a URI on the command line has a password. For commands that keep running.
     *
     * @param variables the environment variables from which this command reads passwords
     */
    public void warnIfPasswordIsVisible(Output output, String variables) {
        // The original arguments lack what --config and @FILE have added.
        if (command.commandLine().getParseResult().originalArgs().stream().anyMatch(URI_WITH_PASSWORD.asPredicate())) {
            output.event(
                    Level.WARN,
                    "The password in the URI is visible to other users in the process list. Set " + variables
                            + " instead, or use a URI option that reads it from a file (passwordFile, sentinelPasswordFile or"
                            + " keyPasswordFile)"
                            + (command.findOption("--config") == null
                                    ? ""
                                    : ". You can also move the URI to a --config file"));
        }
    }

    /** The exception for options that conflict or are out of range. It is printed with a hint at the help. */
    public ParameterException usageError(String message) {
        return new ParameterException(command.commandLine(), message);
    }

    /** Builds a value from the options, and turns an {@link IllegalArgumentException} into a usage error. */
    public <T> T validate(Supplier<T> fromOptions) {
        try {
            return fromOptions.get();
        } catch (IllegalArgumentException e) {
            throw usageError(String.valueOf(e.getMessage()));
        }
    }

    /** Whether the user typed the option, as opposed to its having its default. */
    public boolean isGiven(String option) {
        return command.commandLine().getParseResult().hasMatchedOption(option);
    }

    /** @throws ParameterException if the user gave one of these options, which cannot be used with {@code context} */
    public void rejectOptions(List<String> options, String context) {
        for (String option : options) {
            if (isGiven(option)) {
                throw usageError(option + " cannot be used with " + context);
            }
        }
    }

    /** Throws a usage error if one of the options is given. Call it when the requirement is not met. */
    public void rejectOptionsRequiring(List<String> options, String requirement) {
        for (String option : options) {
            if (isGiven(option)) {
                throw usageError(option + " requires " + requirement);
            }
        }
    }

    boolean isService() {
        return service;
    }

    boolean isDebug() {
        return debug;
    }

    /** The value of an option that is given, before it was converted. */
    public String rawValue(String option) {
        return command.findOption(option).stringValues().getFirst();
    }
}
