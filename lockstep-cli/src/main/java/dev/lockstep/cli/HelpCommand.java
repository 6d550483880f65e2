package dev.lockstep.cli;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** {@code lockstep help}: the same as {@code --help}. */
@Command(name = "help", description = "Shows the help for a command, or lists all commands.")
final class HelpCommand implements Callable<Integer> {

    @Parameters(arity = "0..1", paramLabel = "COMMAND", description = "The command to describe, such as status.")
    private @Nullable String command;

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Spec
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private CommandSpec self;

    @Override
    public Integer call() {
        CommandLine root = self.parent().commandLine();
        CommandLine requested = command == null ? root : root.getSubcommands().get(command);
        if (requested == null) {
            throw new UnmatchedArgumentException(root, List.of(String.valueOf(command)));
        }
        common.output().text(requested.getUsageMessage());
        return ExitCode.OK.code();
    }
}
