package dev.lockstep.cli;

import dev.lockstep.cli.data.BackupCommand;
import dev.lockstep.cli.data.CutOverCommand;
import dev.lockstep.cli.data.RestoreCommand;
import dev.lockstep.cli.data.SyncCommand;
import dev.lockstep.cli.data.VerifyCommand;
import dev.lockstep.cli.drill.DrillCommand;
import dev.lockstep.cli.drill.UpCommand;
import dev.lockstep.cli.operate.DoctorCommand;
import dev.lockstep.cli.operate.ProxyCommand;
import dev.lockstep.cli.operate.StatusCommand;
import dev.lockstep.cli.operate.SwitchoverCommand;
import dev.lockstep.cli.operate.WatchCommand;
import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The root command, which prints a short help when it has no subcommand. */
@Command(
        name = "lockstep",
        description =
                "Starts, watches, copies and compares Redis and Valkey deployments, and tests clients while servers"
                        + " die.",
        footer = {
            "",
            "Exit codes:",
            "  0    success",
            "  1    failure, or no verdict was possible",
            "  2    wrong usage",
            "  3    a difference, a broken promise (verdict INVALID), or what --fail-on names",
            "  4    cannot connect",
            "  130  interrupted before there was a result"
        })
final class LockstepCommand implements Callable<Integer> {
    /** In the order of the help. They are not in the annotation, from which picocli would always build all of them. */
    private static final List<Class<?>> SUBCOMMANDS = List.of(
            UpCommand.class,
            StatusCommand.class,
            DoctorCommand.class,
            WatchCommand.class,
            SwitchoverCommand.class,
            ProxyCommand.class,
            SyncCommand.class,
            VerifyCommand.class,
            CutOverCommand.class,
            BackupCommand.class,
            RestoreCommand.class,
            DrillCommand.class,
            HelpCommand.class);

    @Mixin
    private final CommonOptions common = new CommonOptions();

    /** The subcommand that the first argument names, or else all of them. {@code help} also needs all, to describe them. */
    static List<Class<?>> subcommandsFor(String... args) {
        for (Class<?> type : SUBCOMMANDS) {
            if (args.length > 0
                    && type != HelpCommand.class
                    && type.getAnnotation(Command.class).name().equals(args[0])) {
                return List.of(type);
            }
        }
        return SUBCOMMANDS;
    }

    @Override
    public Integer call() {
        common.output().text("""
                Lockstep starts, watches, copies and compares Redis and Valkey deployments.

                  %1$s up sentinel
                      starts a primary, 2 replicas and 3 sentinels, until Ctrl-C
                  %1$s status --watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                      shows the primary, and how far behind each replica is
                  %1$s doctor 'redis-sentinel://127.0.0.1:26379#mymaster'
                      finds what will lose data, or keep a failover from succeeding
                  %1$s watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                      serves a page, metrics and alarms, until Ctrl-C
                  %1$s switchover 'redis-sentinel://127.0.0.1:26379#mymaster'
                      makes a replica the primary without losing a write
                  %1$s proxy 'redis-sentinel://127.0.0.1:26379#mymaster' --port 6400
                      gives clients in any language one address for the primary
                  %1$s sync --from redis://old:6379 --to redis-cluster://new:7000
                      copies a deployment, and then every change, until Ctrl-C
                  %1$s verify --from redis://old:6379 --to redis-cluster://new:7000
                      compares two deployments, and names every key that differs
                  %1$s cut-over --to redis-cluster://new:7000
                      ends a running copy, so that the application can switch
                  %1$s backup --from redis://old:6379 --dir backup
                      keeps a snapshot and every later write, until Ctrl-C
                  %1$s restore backup --to redis://new:6379
                      brings back the newest moment, or with --until an earlier one
                  %1$s drill
                      kills servers under load, and checks whether clients keep their promises

                %1$s --help lists all commands.
                %1$s COMMAND --help lists the options of a command.
                """.formatted(Output.commandName()));
        return ExitCode.OK.code();
    }
}
