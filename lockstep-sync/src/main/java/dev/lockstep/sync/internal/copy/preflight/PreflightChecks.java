package dev.lockstep.sync.internal.copy.preflight;

import static dev.lockstep.sync.internal.transfer.source.SourceChecks.mib;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RestoreEncoding;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Turns the INFO, settings and permissions collected from a source and a target into findings. It contacts no server. */
final class PreflightChecks {

    private static final long MIB = 1 << 20;
    /** The lowest rate at which a server that is not overloaded sends a snapshot. */
    private static final long SNAPSHOT_BYTES_PER_SECOND = 50 * MIB;

    private static final long SHORT_BACKLOG_SECONDS = 60;
    private static final long MAX_CLOCK_SKEW_MILLIS = 500;
    private static final int DEFAULT_DATABASES = 16;
    private static final long DEFAULT_MAX_BULK_BYTES = 512 * MIB;

    /**
     * A copy uses these commands to close its earlier connections, whose late writes could otherwise be applied twice. Without them it
     * guards each transaction with WATCH.
     */
    private static final List<String> KILL_COMMANDS = List.of("client|list", "client|kill");

    /** Every Redis version has these commands, and every copy sends them to its target. {@link TargetProbes} checks RESTORE. */
    private static final List<String> BASIC_COMMANDS =
            List.of("multi", "exec", "scan", "get", "set", "incr", "del", "dump", "hget", "hset", "hgetall");

    private final DeploymentFacts facts;
    private final KeySelection selection;
    private final CopyOptions options;
    private final List<Finding> findings = new ArrayList<>();

    private PreflightChecks(DeploymentFacts facts, CopyOptions options) {
        this.facts = facts;
        this.selection = options.selection;
        this.options = options;
    }

    /** The failures that INFO alone proves. They prevent the start of a copy. */
    static List<Finding> fatal(DeploymentFacts facts, CopyOptions options) {
        PreflightChecks checks = new PreflightChecks(facts, options);
        checks.checkDatabases();
        checks.checkEviction();
        return checks.findings.stream()
                .filter(finding -> finding.weight() == Weight.FAILS)
                .toList();
    }

    /** @param keywise whether the source is copied key by key; {@link KeywiseChecks} has more for that */
    static List<Finding> all(DeploymentFacts facts, CopyOptions options, boolean keywise) {
        PreflightChecks checks = new PreflightChecks(facts, options);
        checks.describeSides();
        checks.checkPermissions(keywise);
        checks.checkModules();
        checks.checkIndexes();
        checks.checkFormats();
        checks.checkDatabases();
        if (!keywise) {
            checks.checkSourceBuffers();
        }
        checks.checkTargetState();
        checks.checkTargetWritable();
        checks.checkEviction();
        checks.checkMemory();
        checks.checkClocks();
        return checks.findings;
    }

    private void ok(String message) {
        findings.add(new Finding(Weight.OK, message, ""));
    }

    private void warn(String message, String advice) {
        findings.add(new Finding(Weight.WARNING, message, advice));
    }

    private void unchecked(String message, String advice) {
        findings.add(Finding.unchecked(message, advice));
    }

    private void fail(String message, String advice) {
        findings.add(new Finding(Weight.FAILS, message, advice));
    }

    private static String formatNumber(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    private static long countKeys(List<ServerFacts> servers, IntPredicate copied) {
        return servers.stream()
                .flatMap(server -> server.keysByDatabase().entrySet().stream())
                .filter(each -> copied.test(each.getKey()))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    private void describeSides() {
        ok("The source has " + describeSide(facts.sources(), selection::hasSourceDatabase));
        ok("The target has " + describeSide(facts.targets(), selection::hasDatabase));
        int libraries = facts.sources().stream()
                .mapToInt(ServerFacts::libraryCount)
                .max()
                .orElse(0);
        if (libraries > 0) {
            ok("The source has " + describeLibraries(libraries) + ", which will be copied too");
        }
    }

    static String describeLibraries(int count) {
        return count == 1 ? "1 function library" : count + " function libraries";
    }

    private static String describeSide(List<ServerFacts> servers, IntPredicate copied) {
        String versions = servers.stream()
                .map(server -> server.version().toString())
                .distinct()
                .sorted()
                .collect(Collectors.joining(" and "));
        long usedBytes = servers.stream()
                .mapToLong(server -> server.number("used_memory"))
                .sum();
        return (servers.size() == 1 ? "1 primary" : servers.size() + " primaries") + " running " + versions + ", with "
                + Plural.of(countKeys(servers, copied), "key") + " and " + mib(usedBytes) + " of memory in use";
    }

    private void checkPermissions(boolean keywise) {
        Set<String> optionalAtSource = keywise ? Set.of("memory") : RequiredCommands.optionalAtSource();
        checkPermissions("source", facts.sources(), optionalAtSource, /* warnsOfDeniedRepair= */ !keywise);
        Set<String> optionalAtTarget = new HashSet<>(KILL_COMMANDS);
        // A named copy, which shares its target with other copies, always needs WATCH.
        if (!selection.metadataKeys().isNamed()) {
            optionalAtTarget.add("watch");
        }
        checkPermissions("target", facts.targets(), optionalAtTarget, /* warnsOfDeniedRepair= */ false);
        facts.targets().forEach(this::checkTargetCommands);
    }

    private void checkTargetCommands(ServerFacts server) {
        ServerFacts.Permissions permissions = server.permissions();
        List<String> absent =
                BASIC_COMMANDS.stream().filter(permissions.absent()::contains).toList();
        if (!absent.isEmpty()) {
            fail(
                    "Target server " + server.address() + " does not support " + String.join(", ", absent)
                            + ", which sync requires",
                    "Ask your provider to enable the missing commands, or choose another target");
        }
        Predicate<String> isRefused = name ->
                permissions.denied().contains(name) || permissions.absent().contains(name);
        List<String> refusedKillCommands =
                KILL_COMMANDS.stream().filter(isRefused).toList();
        if (refusedKillCommands.isEmpty()) {
            return;
        }
        String message = "On target server " + server.address() + ", sync is not allowed to run "
                + String.join(" or ", refusedKillCommands);
        if (isRefused.test("watch")) {
            String risk = message + " or watch, so a write may be applied twice after a reconnect";
            if (options.allowsUnfencedTarget) {
                warn(risk, "Run lockstep verify after each lost connection");
            } else {
                fail(
                        risk,
                        grantAdvice(refusedKillCommands) + ", or +watch. To copy anyway, add --allow-unfenced-target");
            }
        } else {
            ok(message + ", so it will use WATCH to avoid duplicate writes after a reconnect. No action is needed,"
                    + " but this adds load on the target");
        }
    }

    /**
     * Reports the commands that one side's servers refuse. A command is denied (by the ACL), absent (from the server) or unknown (it could
     * not be probed).
     *
     * @param optional the commands that a copy can do without
     * @param warnsOfDeniedRepair whether to warn about denied optional commands. A PSYNC copy needs them at the source to repair a single
     *     key that differs
     */
    private void checkPermissions(
            String side, List<ServerFacts> servers, Set<String> optional, boolean warnsOfDeniedRepair) {
        for (ServerFacts server : servers) {
            ServerFacts.Permissions permissions = server.permissions();
            String user = permissions.user() == null ? "the user" : "user '" + permissions.user() + "'";
            String messagePrefix =
                    "On " + side + " server " + server.address() + ", " + user + " is not allowed to run ";
            List<String> deniedOptional = new ArrayList<>(permissions.denied());
            deniedOptional.retainAll(optional);
            List<String> denied = new ArrayList<>(RequiredCommands.summarize(permissions.denied()));
            denied.removeAll(optional);
            if (warnsOfDeniedRepair && !deniedOptional.isEmpty()) {
                warn(
                        messagePrefix + String.join(", ", deniedOptional)
                                + ". If a key diverges, sync will have to repeat the full copy instead of"
                                + " repairing that key",
                        grantAdvice(deniedOptional));
            }
            if (permissions.absent().contains("psync")) {
                fail(
                        "The " + side + " server " + server.address()
                                + " does not support PSYNC, which some managed services disable",
                        "If your provider has renamed the command, specify its name with --psync-command");
            }
            if (permissions.keysDenied()) {
                fail(
                        "On " + side + " server " + server.address() + ", " + user
                                + " does not have access to all keys",
                        "Grant the key pattern ~* with ACL SETUSER");
            }
            if (!denied.isEmpty()) {
                fail(messagePrefix + String.join(", ", denied), grantAdvice(denied));
            } else if (!permissions.unknown().isEmpty()) {
                unchecked(
                        "Cannot determine whether " + user + " is allowed to run "
                                + String.join(", ", permissions.unknown()) + " on " + side + " server "
                                + server.address(),
                        "Compare the user's ACL with docs/reference/permissions.md. On Redis 7.0 or later, grant"
                                + " +acl|dryrun and +acl|whoami to enable this check");
            }
        }
    }

    private static String grantAdvice(List<String> commands) {
        return "Grant with ACL SETUSER: "
                + commands.stream().map(name -> "+" + name).collect(Collectors.joining(" "));
    }

    private void checkModules() {
        Set<String> atTarget = new TreeSet<>();
        facts.targets().forEach(server -> atTarget.addAll(server.modules()));
        Set<String> missing = new TreeSet<>();
        facts.sources().forEach(server -> missing.addAll(server.modules()));
        missing.removeAll(atTarget);
        missing.remove("lua"); // Valkey lists its own scripting engine, which has no keys
        if (!missing.isEmpty()) {
            warn(
                    "The source has modules that the target lacks: " + String.join(", ", missing)
                            + ". Sync will fail at the first key that uses a data type from one of these modules",
                    "Load the modules on the target, or stop using them on the source. Using --exclude is not enough:"
                            + " it skips module keys, but does not filter module commands from the replication stream");
        }
    }

    private void checkIndexes() {
        Set<String> missing = new TreeSet<>();
        for (ServerFacts server : facts.sources()) {
            if (server.indexes() != null) {
                missing.addAll(server.indexes());
            } else if (server.modules().contains("search")) {
                unchecked(
                        "Cannot determine whether " + server.address() + " has search indexes, which are not copied",
                        "Grant +ft._list and try again");
            }
        }
        facts.targets().stream()
                .map(ServerFacts::indexes)
                .filter(Objects::nonNull)
                .forEach(missing::removeAll);
        if (!missing.isEmpty()) {
            warn(
                    "The source has search indexes that the target lacks: " + String.join(", ", missing),
                    "Sync copies the indexed keys, but not the indexes. Create them on the target with FT.CREATE");
        }
    }

    /** Compares the RDB formats of both sides, and warns of the value types that the target cannot restore. */
    private void checkFormats() {
        ServerFacts from = facts.sources().getFirst();
        ServerFacts to = facts.targets().getFirst();
        RdbFormat source = from.format();
        RdbFormat target = to.format();
        if (source == null || target == null) {
            unchecked(
                    "Cannot determine the RDB version of " + (source == null ? from.address() : to.address())
                            + ", so sync cannot check whether the target supports all data types",
                    "Grant +function|dump and try again. If the target cannot read a value, the copy"
                            + " stops and reports the key");
            return;
        }
        List<String> refusals = RestoreEncoding.refusals(source, target).stream()
                .map(encoding -> encoding.targetType().toString())
                .collect(Collectors.toCollection(ArrayList::new));
        if (source.supports(RdbFormat.REDIS_8_6) && !target.supports(RdbFormat.REDIS_8_6)) {
            refusals.add("a stream with deduplication IDs (XADD IDMP)");
        }
        if (source.supports(RdbFormat.REDIS_8_8) && !target.supports(RdbFormat.REDIS_8_8)) {
            refusals.add("a stream with entries released by XNACK");
        }
        if (refusals.isEmpty()) {
            ok("The target supports all data types of the source: RDB version " + source.version() + " on the source, "
                    + target.version() + " on the target");
        } else {
            warn(
                    "Some data types cannot be converted from RDB version " + source.version() + " to "
                            + target.version() + ": " + String.join(", ", refusals)
                            + ". Sync will fail if it finds a key of such a type",
                    "Skip such keys with --exclude, use --lose to copy them without the unsupported data,"
                            + " or choose another target");
        }
    }

    /** Finds the selected source databases that have keys, and would map to a database that the target lacks. */
    private void checkDatabases() {
        Set<Integer> unmappable = new TreeSet<>();
        for (ServerFacts server : facts.sources()) {
            unmappable.addAll(server.keysByDatabase().keySet());
        }
        unmappable.removeIf(database -> !selection.hasSourceDatabase(database));
        ServerFacts target = facts.targets().getFirst();
        String setting = facts.isTargetSharded() ? "cluster-databases" : "databases";
        boolean hasOnlyDatabaseZero = facts.isTargetSharded() && !target.mayHaveClusterDatabases();
        long targetDatabaseCount = hasOnlyDatabaseZero ? 1 : target.setting(setting, DEFAULT_DATABASES);
        unmappable.removeIf(database -> selection.mapping().targetDatabase(database) < targetDatabaseCount);
        if (unmappable.isEmpty()) {
            return;
        }
        boolean isPlainCluster = facts.isTargetSharded() && targetDatabaseCount == 1;
        String message = "The source has keys in " + (unmappable.size() == 1 ? "database " : "databases ")
                + unmappable.stream().map(String::valueOf).collect(Collectors.joining(", ")) + ", but "
                + (isPlainCluster
                        ? "the target cluster has database 0 only"
                        : "the target has only " + Plural.of(targetDatabaseCount, "database"));
        String advice = isPlainCluster
                ? "Select database 0 (--databases 0), map the other databases to 0 (--map-database),"
                        + " set cluster-databases on the target (Valkey 9), or copy to a non-cluster target"
                : "Increase the '" + setting
                        + "' setting in the target's configuration, or select fewer databases (--databases)";
        if (selection.filter().isAll()) {
            fail(message, advice);
        } else {
            unchecked(message + ". Sync will fail unless --include or --exclude filters out all of these keys", advice);
        }
    }

    /** Checks that the replication backlog and the replica output buffer suffice for the write rate, if that was measured. */
    private void checkSourceBuffers() {
        long bytesPerSecond = facts.writeBytesPerSecond();
        for (ServerFacts server : facts.sources()) {
            long backlog = server.number("repl_backlog_size");
            long shardBytesPerSecond = bytesPerSecond / facts.sources().size();
            if (bytesPerSecond > 0 && backlog / Math.max(1, shardBytesPerSecond) < SHORT_BACKLOG_SECONDS) {
                warn(
                        "Source server " + server.address() + " receives writes at about " + mib(shardBytesPerSecond)
                                + "/s, so its replication backlog of " + mib(backlog) + " covers only "
                                + backlog / Math.max(1, shardBytesPerSecond)
                                + " s. A longer disconnection will force a full resync",
                        "Set repl-backlog-size to at least " + mib(shardBytesPerSecond * SHORT_BACKLOG_SECONDS));
            }
            long limit = replicaBufferLimitBytes(server);
            long bytesDuringSnapshot =
                    shardBytesPerSecond * (server.number("used_memory_dataset") / SNAPSHOT_BYTES_PER_SECOND + 1);
            if (limit > 0 && bytesDuringSnapshot > limit) {
                warn(
                        "The full copy may fail: source server " + server.address() + " may buffer "
                                + mib(bytesDuringSnapshot)
                                + " of writes while it creates its snapshot, and will disconnect sync if the buffer"
                                + " exceeds "
                                + mib(limit) + " (client-output-buffer-limit replica)",
                        "Raise the limit, or set it to 0, for the duration of the full copy");
            }
        }
        if (bytesPerSecond >= 0) {
            ok("The source currently receives writes at about " + mib(bytesPerSecond) + "/s");
        }
    }

    /** The hard limit, which follows the class in a setting such as "normal 0 0 0 slave 268435456 67108864 60"; 0 if there is none. */
    private static long replicaBufferLimitBytes(ServerFacts server) {
        String[] words =
                server.config().getOrDefault("client-output-buffer-limit", "").split(" ", -1);
        for (int i = 0; i + 1 < words.length; i++) {
            if (words[i].equals("slave") || words[i].equals("replica")) {
                return Long.parseLong(words[i + 1]);
            }
        }
        return 0;
    }

    /** Checks what the target already holds: another process's lease, the state of an earlier run of this copy, or user keys. */
    private void checkTargetState() {
        if (facts.leaseHolder() != null) {
            fail("Another process is copying to this target: " + facts.leaseHolder(), "Stop that process first");
        }
        long targetKeys = countKeys(facts.targets(), selection::hasDatabase)
                - facts.storedCopy().metadataKeyCount();
        boolean isPartialCopy = !selection.filter().isAll()
                || selection.mapping().renamesKeys()
                || selection.metadataKeys().isNamed();
        if (facts.storedCopy().exists()) {
            Finding conflict = SelectionCheck.findConflict(facts.storedCopy().selection(), selection);
            if (conflict == null) {
                ok("The target has saved progress from an earlier sync, so sync will resume from there");
            } else {
                findings.add(conflict);
            }
        } else if (targetKeys > 0) {
            switch (options.existing) {
                case REPLACE ->
                    warn(
                            "The target has " + Plural.of(targetKeys, "key") + ". Sync will remove any "
                                    + (isPartialCopy ? "selected " : "") + "keys that do not exist in the source",
                            "If you need these keys, choose another target");
                case FAIL -> {} // OverwriteCheck decides, since it knows which keys are selected
                case WIPE -> warn("The target has " + Plural.of(targetKeys, "key") + ", and " + describeWipe(), "");
                case KEEP -> throw new IllegalStateException("--existing keep is not supported for a copy");
            }
        }
    }

    private String describeWipe() {
        if (selection.metadataKeys().isNamed()) {
            return "the selected keys will be removed (--existing wipe)";
        }
        return selection.isAll()
                ? "will be emptied (--existing wipe)"
                : "will be emptied; even unselected keys will be removed (--existing wipe)";
    }

    private void checkTargetWritable() {
        for (ServerFacts server : facts.targets()) {
            long minReplicas = server.setting("min-replicas-to-write", 0);
            if (WriteBlock.isBlockingValue(minReplicas)) {
                ok("A cut-over has closed target server " + server.address() + " to writes, and sync will reopen it");
            } else if (minReplicas > server.number("connected_slaves")) {
                fail(
                        "Target server " + server.address() + " rejects writes: min-replicas-to-write is " + minReplicas
                                + ", but it has "
                                + Plural.of(server.number("connected_slaves"), "connected replica"),
                        "Connect the missing replicas, or lower min-replicas-to-write");
            }
            if ("err".equals(server.text("rdb_last_bgsave_status"))
                    && "yes".equals(server.config().get("stop-writes-on-bgsave-error"))) {
                fail(
                        "Target server " + server.address()
                                + " rejects writes because it failed to save a snapshot (stop-writes-on-bgsave-error)",
                        "Check the server's log");
            }
            if (!server.config().containsKey("proto-max-bulk-len")) {
                unchecked(
                        "Cannot read the value size limit of target server " + server.address()
                                + " (CONFIG GET). If the server rejects a value, the copy stops and reports the key",
                        "");
            }
            for (String limit : List.of("proto-max-bulk-len", "client-query-buffer-limit")) {
                long bytes = server.setting(limit, DEFAULT_MAX_BULK_BYTES);
                if (bytes < DEFAULT_MAX_BULK_BYTES) {
                    warn(
                            "Target server " + server.address() + " only accepts values of up to " + mib(bytes) + " ("
                                    + limit
                                    + "). Sync will fail if a string exceeds this limit. Collections that exceed the limit are written"
                                    + " with multiple commands",
                            "Raise the limit to at least " + (DEFAULT_MAX_BULK_BYTES >> 20) + "mb");
                }
            }
        }
    }

    private void checkEviction() {
        for (ServerFacts server : facts.targets()) {
            if (server.mayEvict()) {
                fail(
                        "Target server " + server.address()
                                + " evicts keys when it reaches maxmemory (maxmemory-policy "
                                + server.text("maxmemory_policy") + "), so it would not stay in sync with the source",
                        "Set maxmemory-policy to noeviction for the duration of the copy");
            }
        }
    }

    private void checkMemory() {
        if (facts.targets().stream().anyMatch(server -> server.number("maxmemory") == 0)) {
            return;
        }
        long capacityBytes = facts.sumAtTarget("maxmemory");
        long dataBytes = facts.sumAtSource("used_memory_dataset");
        if (dataBytes > capacityBytes && selection.isAll()) {
            fail(
                    "The source's data uses " + mib(dataBytes) + ", but the target is limited to " + mib(capacityBytes)
                            + " (maxmemory)",
                    "Raise maxmemory, or add shards");
        } else if (facts.sumAtSource("used_memory") > capacityBytes) {
            warn(
                    "The target may run out of memory: the source uses " + mib(facts.sumAtSource("used_memory"))
                            + ", and the target is limited to " + mib(capacityBytes) + " (maxmemory)",
                    "Monitor the target's memory, or raise maxmemory. The copy pauses while the target is"
                            + " out of memory");
        }
    }

    private void checkClocks() {
        for (ServerFacts from : facts.sources()) {
            for (ServerFacts to : facts.targets()) {
                long skewMillis = to.clockSkewMillis() - from.clockSkewMillis();
                if (Math.abs(skewMillis) > MAX_CLOCK_SKEW_MILLIS) {
                    warn(
                            "The clock of target server " + to.address() + " is " + formatNumber(Math.abs(skewMillis))
                                    + " ms " + (skewMillis > 0 ? "ahead of" : "behind") + " that of source server "
                                    + from.address() + ": keys will expire "
                                    + (skewMillis > 0 ? "too soon" : "too late") + " on the target",
                            "Synchronize the clocks with NTP");
                }
            }
        }
    }
}
