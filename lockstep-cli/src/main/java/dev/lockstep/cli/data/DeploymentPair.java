package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.IModelTransformer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;

/** The options that name the source and the target. */
final class DeploymentPair {

    @Option(
            names = "--from",
            paramLabel = "URI",
            required = true,
            description = "The source, as a URI or HOST:PORT.",
            converter = SourceArgument.Converter.class,
            order = 1)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private SourceArgument from;

    @Option(
            names = "--to",
            paramLabel = "URI",
            required = true,
            description = "The target, as a URI or HOST:PORT.",
            converter = DeploymentConverter.ForTarget.class,
            order = 2)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment to;

    /** Makes {@code --from} and {@code --to} optional, for a command that does not always need them and checks them itself. */
    static final class NotRequired implements IModelTransformer {
        @Override
        public CommandSpec transform(CommandSpec command) {
            for (String name : List.of("--from", "--to")) {
                OptionSpec option = command.findOption(name);
                command.remove(option)
                        .addOption(option.toBuilder().required(false).build());
            }
            return command;
        }
    }

    /** @throws IllegalArgumentException if the source is files */
    Deployment from() {
        Deployment deployment = from.deployment();
        if (deployment == null) {
            throw new IllegalArgumentException(
                    "Invalid value for --from: expected a deployment, not files. To compare files, first load them"
                            + " into a server with sync --from file:PATH");
        }
        return deployment;
    }

    /** The files that are the source; none if it is a deployment. */
    List<Path> files() {
        return from.files();
    }

    Deployment to() {
        return to;
    }
}
