package dev.lockstep.cli;

import dev.lockstep.cli.data.BackupCommand;
import dev.lockstep.cli.data.CutOverCommand;
import dev.lockstep.cli.data.ReopenCommand;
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
        description = "Monitors, migrates, backs up and tests Redis and Valkey deployments.",
        footer = {
            "",
            "Exit codes:",
            "  0    success",
            "  1    failure, or an inconclusive result",
            "  2    usage error",
            "  3    data differs, a guarantee was violated (INVALID), or --fail-on matched",
            "  4    cannot connect, or a server is not ready",
            "  130  interrupted before completion"
        })
final class LockstepCommand implements Callable<Integer> {
    /** They are not in the annotation, from which picocli would always build all of them. */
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
            ReopenCommand.class,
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
                Lockstep monitors, migrates, backs up and tests Redis and Valkey deployments.

                  %1$s up sentinel
                      starts a local primary, 2 replicas and 3 sentinels
                  %1$s status --watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                      shows the primary, its replicas and their replication lag
                  %1$s doctor 'redis-sentinel://127.0.0.1:26379#mymaster'
                      checks for problems that can lose data or block a failover
                  %1$s watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                      serves a dashboard and metrics, and sends alarms
                  %1$s switchover 'redis-sentinel://127.0.0.1:26379#mymaster'
                      promotes a replica without losing a write
                  %1$s proxy 'redis-sentinel://127.0.0.1:26379#mymaster' --port 6400
                      gives clients in any language one address for the primary
                  %1$s sync --from redis://old:6379 --to redis-cluster://new:7000
                      copies all data, then replicates changes continuously
                  %1$s verify --from redis://old:6379 --to redis-cluster://new:7000
                      compares two deployments, and lists the keys that differ
                  %1$s cut-over --to redis-cluster://new:7000
                      completes a migration, so the application can switch to the target
                  %1$s backup --from redis://old:6379 --dir backup
                      backs up continuously, for point-in-time recovery
                  %1$s restore backup --to redis://new:6379
                      restores the latest state, or an earlier one with --until
                  %1$s drill
                      kills servers under load, and checks the client's guarantees

                %1$s --help lists all commands.
                %1$s COMMAND --help lists the options of a command.
                """.formatted(Output.commandName()));
        return ExitCode.OK.code();
    }
}
