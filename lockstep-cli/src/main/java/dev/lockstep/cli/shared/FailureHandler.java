package dev.lockstep.cli.shared;

import dev.lockstep.local.LocalRedisException;
import dev.lockstep.proxy.ProxyException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.OutOfMemory;
import dev.lockstep.topology.internal.ShellText;
import dev.lockstep.topology.internal.Spelling;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.IExecutionExceptionHandler;
import picocli.CommandLine.IExecutionStrategy;
import picocli.CommandLine.IExitCodeExceptionMapper;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.RunLast;
import picocli.CommandLine.UnmatchedArgumentException;

/** The message and the exit code of a failed command. It never prints a password, and a stack trace only with {@code --debug}. */
public final class FailureHandler
        implements IParameterExceptionHandler,
                IExecutionStrategy,
                IExecutionExceptionHandler,
                IExitCodeExceptionMapper {

    /** Runs the command, and also reports an {@code OutOfMemoryError}, since picocli passes only exceptions to its handler. */
    @Override
    public int execute(ParseResult parsed) {
        List<CommandLine> commands = parsed.asCommandLineList();
        CommandLine command = commands.getLast();
        // Picocli takes -h HOST for a request for help, and then ignores unknown arguments.
        if (commands.stream().anyMatch(CommandLine::isUsageHelpRequested)) {
            RedisCliHint hint = new RedisCliHint(command, parsed.originalArgs());
            if (hint.hasHost() && print(hint, command)) {
                return ExitCode.USAGE.code();
            }
        }
        try {
            return new RunLast().execute(parsed);
        } catch (OutOfMemoryError e) {
            return report(e, command);
        }
    }

    /** Returns whether the hint applies. */
    private static boolean print(RedisCliHint hint, CommandLine command) {
        Optional<List<String>> lines = hint.lines();
        lines.ifPresent(text -> text.forEach(line -> command.getErr().println(line)));
        return lines.isPresent();
    }

    @Override
    public int handleParseException(ParameterException thrown, String[] args) {
        CommandLine command = thrown.getCommandLine();
        if (print(new RedisCliHint(command, List.of(args)), command)) {
            return ExitCode.USAGE.code();
        }
        ParameterException failure = preferUnknownOption(thrown);
        PrintWriter err = command.getErr();
        err.println("lockstep: " + usageErrorMessage(failure));
        if (!suggestCommand(failure) && failure instanceof UnmatchedArgumentException unmatched) {
            suggestOption(unmatched, err);
        }
        String name = command.getCommandSpec().qualifiedName();
        err.println("Try: " + name + " --help");
        return ExitCode.USAGE.code();
    }

    /** Picocli reports a missing option first, although a typo is the usual cause. */
    private static ParameterException preferUnknownOption(ParameterException thrown) {
        List<String> unknown = thrown.getCommandLine().getUnmatchedArguments();
        boolean hasTypo = !unknown.isEmpty() && unknown.getFirst().startsWith("-");
        return hasTypo && thrown instanceof MissingParameterException
                ? new UnmatchedArgumentException(thrown.getCommandLine(), unknown)
                : thrown;
    }

    private static void suggestOption(UnmatchedArgumentException unmatched, PrintWriter err) {
        String typed = unmatched.getUnmatched().getFirst().replaceFirst("(?s)=.*", "");
        List<String> suggestions = Spelling.nearest(
                typed, unmatched.getCommandLine().getCommandSpec().optionsMap().keySet());
        if (typed.startsWith("--") && !suggestions.isEmpty()) {
            err.println("Did you mean " + String.join(" or ", suggestions) + "?");
        } else {
            unmatched.printSuggestions(err);
        }
    }

    /** If the user typed an unknown command, prints the likely or the available commands, and returns true. */
    private static boolean suggestCommand(ParameterException failure) {
        CommandLine command = failure.getCommandLine();
        if (!(failure instanceof UnmatchedArgumentException unmatched)
                || command.getSubcommands().isEmpty()
                || unmatched.getUnmatched().getFirst().startsWith("-")) {
            return false;
        }
        String name = command.getCommandSpec().qualifiedName();
        Set<String> commands = command.getSubcommands().keySet();
        List<String> suggestions =
                Spelling.nearest(unmatched.getUnmatched().getFirst().toLowerCase(Locale.ROOT), commands);
        command.getErr()
                .println(
                        suggestions.isEmpty()
                                ? "Available commands: " + String.join(", ", commands) + "."
                                : "Did you mean: " + name + " " + String.join(" or " + name + " ", suggestions) + "?");
        return true;
    }

    /** Quotes only the first unknown argument, cut at '=', because the rest may be a password. */
    private static String usageErrorMessage(ParameterException failure) {
        if (failure instanceof UnmatchedArgumentException unmatched) {
            String first = unmatched.getUnmatched().getFirst();
            return first.startsWith("-")
                    ? "Unknown option " + first.replaceFirst("=.*", "")
                    : "Unexpected argument '" + maskPasswords(first.replaceFirst("(?s)^(\\w[\\w+-]*://)?.*@", "$1***@"))
                            + "'";
        }
        return maskPasswords(ConfigOption.withFilePosition(failure, String.valueOf(failure.getMessage()))
                .replaceFirst("' is not (an int|a long)$", "' is not a whole number")
                .replaceFirst("^Invalid value for positional parameter at index \\d+ \\([^)]*\\): ", ""));
    }

    /** Masks the user info of every URI in the text. The user info ends at the last @, because a password may contain one. */
    public static String maskPasswords(String text) {
        return text.replaceAll("://\\S*@", "://***@").replaceAll("(?i)(password=)[^&#\\s]*", "$1***");
    }

    @Override
    public int handleExecutionException(Exception failure, CommandLine command, @Nullable ParseResult parsed) {
        return report(failure, command);
    }

    private int report(Throwable failure, CommandLine command) {
        CommonOptions common = commonOptions(command);
        PrintWriter err = command.getErr();
        if (common.isService()) {
            LoggerFactory.getLogger(FailureHandler.class).error("{}", messageOf(failure));
        } else {
            String message = messageOf(failure);
            err.println(Output.stderrIsTerminal() ? forTerminal(message) : "lockstep: " + makeShellSafe(message));
        }
        if (common.isDebug()) {
            failure.printStackTrace(err);
        }
        return getExitCode(failure);
    }

    /**
     * If the message suggests shell commands, a user may paste all of it into a shell. So this escapes or comments out the prose, and
     * leaves only the suggested lines as they are.
     */
    public static String makeShellSafe(String message) {
        List<String> lines = message.lines().toList();
        if (lines.stream().noneMatch(FailureHandler::isForShell)) {
            return message;
        }
        return ShellText.quoteUnsafeAndGlobs(lines.getFirst())
                + lines.stream()
                        .skip(1)
                        .map(line -> "\n" + (isForShell(line) ? line : ShellText.remark(line.strip())))
                        .collect(Collectors.joining());
    }

    /** As {@link #makeShellSafe}, for a person: behind a gutter, no line runs if it is pasted, and none needs quotes. */
    public static String forTerminal(String message) {
        String text = "lockstep: " + message;
        if (text.lines().noneMatch(FailureHandler::isForShell)) {
            return text;
        }
        return text.lines()
                .map(line -> ShellText.isDecision(line.strip()) ? "  # " + ShellText.commandOf(line.strip()) : line)
                .map(ShellText::behindGutter)
                .collect(Collectors.joining("\n"));
    }

    /** Whether the line is an indented shell command, either runnable or commented out for the operator to enable (a "decision"). */
    private static boolean isForShell(String line) {
        return line.startsWith("  ") && (ShellText.isCommand(line.strip()) || ShellText.isDecision(line.strip()));
    }

    private static CommonOptions commonOptions(CommandLine command) {
        return command.getMixins().values().stream()
                .filter(CommonOptions.class::isInstance)
                .map(CommonOptions.class::cast)
                .findFirst()
                .orElseThrow();
    }

    private static String messageOf(Throwable failure) {
        if (failure instanceof TopologyException
                || failure instanceof SwitchoverException
                || failure instanceof ProxyException
                || failure instanceof CommandRefusedException
                || failure instanceof SyncException
                || failure instanceof LocalRedisException
                || failure instanceof UncheckedIOException) {
            return String.valueOf(failure.getMessage());
        }
        OutOfMemoryError outOfMemory = OutOfMemory.find(failure);
        if (outOfMemory != null) {
            return OutOfMemory.describe(outOfMemory).toString();
        }
        return "Unexpected error: " + maskPasswords(failure.toString())
                + "\nThis is probably a bug. Rerun with --debug to get a stack trace, and report it.";
    }

    @Override
    public int getExitCode(Throwable failure) {
        boolean cannotConnect = switch (failure) {
            case TopologyException e -> e.kind() != TopologyException.Kind.AMBIGUOUS;
            case SyncException e -> e.serverWasNotReady();
            default -> false;
        };
        return (cannotConnect ? ExitCode.CANNOT_CONNECT : ExitCode.FAILURE).code();
    }
}
