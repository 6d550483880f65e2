package dev.lockstep.cli;

import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.DurationConverter;
import dev.lockstep.cli.shared.FailureHandler;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.ParsingConverter;
import dev.lockstep.sync.Member;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.TypedPath;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

/** The entry point, which builds the command line, runs one command and exits with its code. */
public final class Main {

    private Main() {}

    public static void main(String[] args) {
        int code = commandLineFor(args)
                .setOut(writer(FileDescriptor.out))
                .setErr(writer(FileDescriptor.err))
                .execute(args);
        System.exit(code);
    }

    /** Writes UTF-8 in every locale, because JSON requires it. */
    private static PrintWriter writer(FileDescriptor descriptor) {
        return new PrintWriter(new FileOutputStream(descriptor), true, StandardCharsets.UTF_8);
    }

    public static CommandLine commandLine() {
        return commandLineFor();
    }

    /** Builds only the subcommands that these arguments need, because picocli's reflection is a large part of the start. */
    static CommandLine commandLineFor(String... args) {
        FailureHandler failures = new FailureHandler();
        CommandLine commandLine = new CommandLine(new LockstepCommand());
        // First, because a setting reaches only the subcommands that are already there.
        for (Class<?> type : LockstepCommand.subcommandsFor(args)) {
            commandLine.addSubcommand(new CommandLine(type)); // only this constructor applies a model transformer
        }
        commandLine
                .registerConverter(Path.class, new ParsingConverter<>(TypedPath::of))
                .registerConverter(NodeAddress.class, new ParsingConverter<>(NodeAddress::parse))
                .registerConverter(Member.class, new ParsingConverter<>(Member::parse))
                .registerConverter(Deployment.class, new DeploymentConverter())
                .registerConverter(Duration.class, new DurationConverter())
                .setCommandName(Output.commandName())
                .setColorScheme(CommandLine.Help.defaultColorScheme(Ansi.OFF))
                .setUsageHelpWidth(80)
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler(failures)
                .setExecutionStrategy(failures)
                .setExecutionExceptionHandler(failures)
                .setExitCodeExceptionMapper(failures);
        HelpLayout.install(commandLine);
        commandLine.setUsageHelpLongOptionsMaxWidth(32);
        commandLine.getCommandSpec().usageMessage().abbreviateSynopsis(false); // the root has few options
        return commandLine;
    }
}
