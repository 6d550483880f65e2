package dev.lockstep.cli;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Model.OptionSpec;

/** A heading of the help, and the commands or options under it. Within a group, options appear by their {@code order}. */
record HelpGroup(String heading, List<String> names) {

    private static final String COMMON = "Common options";
    private static final String KEY_SELECTION = "Key selection";
    private static final String KEY_OPTIONS = "--include --exclude --databases --map-database --map-prefix --copy-name";
    private static final String MEMORY_OPTIONS = "--allow-eviction --ignore-target-memory --require-fit --in-place";
    private static final String PSYNC_OPTIONS = "--ignore-source-memory --psync-command --psync-command-at";

    private static HelpGroup group(String heading, String... names) {
        return new HelpGroup(heading, List.of(String.join(" ", names).split(" ", -1)));
    }

    boolean contains(OptionSpec option) {
        return List.of(option.names()).stream().anyMatch(names::contains);
    }

    static List<HelpGroup> ofCommands() {
        return List.of(
                group("Monitor", "status doctor watch"),
                group("Manage failover", "switchover proxy"),
                group("Migrate and replicate", "sync verify cut-over reopen"),
                group("Back up and restore", "backup restore"),
                group("Try and test", "up drill"),
                group("Get help", "help"));
    }

    /** The most used options come first, and those of every command last. */
    static List<HelpGroup> ofOptions(String command) {
        List<HelpGroup> groups = new ArrayList<>(ownOptions(command));
        groups.add(group("General options", "--help --version --color --verbose --debug"));
        return groups;
    }

    private static List<HelpGroup> ownOptions(String command) {
        return switch (command) {
            case "status" ->
                List.of(group(COMMON, "--watch --json --fail-on"), group("Backup checks", "--backup --backup-age"));
            case "doctor" ->
                List.of(
                        group(COMMON, "--explain --fix-script --json --fail-on --accept"),
                        group("Backup checks", "--backup --backup-age"));
            case "watch" ->
                List.of(
                        group(COMMON, "--listen --token-file --history --config"),
                        group("Sync and backup monitoring", "--copy --backup"),
                        group("Alarms", "--alarm --alarm-command --alarm-url --alarm-on --test-alarm --accept"),
                        group("Thresholds", "--copy-lag --replica-lag --backup-age"));
            case "switchover" -> List.of(group("Options", "--to --accept-differences --wait-for-sentinels --json"));
            case "proxy" ->
                List.of(
                        group(COMMON, "--port --bind --ipv4-only --allow-no-password --config"),
                        group("Failover and shutdown", "--max-wait --max-waiting --drain"),
                        group("TLS", "--tls-cert --tls-key --tls-ca --lend-certificate --allow-plaintext"),
                        group("Monitoring", "--log --listen --token-file"));
            case "sync" ->
                List.of(
                        group(COMMON, "--from --to --existing --spool --rate --dry-run --until-caught-up --config"),
                        group(KEY_SELECTION, KEY_OPTIONS),
                        group(
                                "Cut-over",
                                "--cut-over --compare-paused --writes-stopped --hold --leave-source-open --overwrite-cut-over"),
                        group(
                                "Output and monitoring",
                                "--json --interval --log --listen --token-file --verify-every --verify-rate"),
                        group("Replication", "--member --spool-size --way", PSYNC_OPTIONS),
                        group(
                                "Data safety",
                                "--accept-loss --pin-target --fail-on-empty --allow-unfenced-target --lose"),
                        group("Loading files", "--salvage --kept-keys", MEMORY_OPTIONS));
            case "verify" ->
                List.of(
                        group(COMMON, "--from --to --json"),
                        group(KEY_SELECTION, KEY_OPTIONS),
                        group("Comparison", "--member --rate --patience --name --fail-on-empty --lose"),
                        group("Backup checks", "--deep --max-age"));
            case "cut-over" ->
                List.of(
                        group(COMMON, "--to --copy-name --json"),
                        group("Stopping writes", "--leave-source-open --hold --no-pause --quiet-for --compare-paused"),
                        group(
                                "Disaster recovery",
                                "--source-lost --dry-run --accept-incomplete --ignore-live-source --spool"));
            case "backup" ->
                List.of(
                        group(COMMON, "--from --dir --every --keep --once --config"),
                        group("Restore points", "--moment --moment-every --release"),
                        group("Compression and upload", "--pack --after --upload-lag"),
                        group("Replication", PSYNC_OPTIONS),
                        group("Output", "--log --json"));
            case "restore" ->
                List.of(
                        group(COMMON, "--until --to --into --list --existing --dry-run --json"),
                        group(KEY_SELECTION, KEY_OPTIONS),
                        group("Loading", "--expiry --rate --lose --salvage --kept-keys"),
                        group("Target memory", MEMORY_OPTIONS));
            case "up" ->
                List.of(
                        group(COMMON, "--shards --replicas --sentinels --port --server-bin --dir --json"),
                        group(
                                "Security",
                                "--password --password-file --sentinel-password --sentinel-password-file --tls"));
            case "drill" ->
                List.of(
                        group(COMMON, "--demo --workload --topology --duration --faults --seed"),
                        group("Output", "--report --picture --json"),
                        group("Load and servers", "--rate --threads --timeout --endpoint --server-bin"),
                        group("Sync workload", "--source --target --keys --without-psync --members"),
                        group(
                                "Database workload",
                                "--database-faults --database-bin --database-driver --pgpool-bin",
                                "--no-controls --follow"),
                        group("Repeated runs", "--campaign --out"));
            default -> List.of();
        };
    }
}
