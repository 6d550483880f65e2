package dev.lockstep.sync.internal.preflight;

import static dev.lockstep.sync.internal.source.SourceChecks.mib;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.rdb.RestoreStamp;
import dev.lockstep.sync.internal.server.ServerFacts;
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

/** Draws the findings of a preflight from the facts about both sides. Pure functions. */
final class PreflightChecks {

    private static final long MIB = 1 << 20;
    /** The lowest rate at which a server that is not overloaded sends a snapshot. */
    private static final long SNAPSHOT_PER_SECOND = 50 * MIB;

    private static final long SHORT_BACKLOG_SECONDS = 60;
    private static final long CLOCK_MILLIS = 500;
    private static final long USUAL_BULK = 512 * MIB;

    /** By these sync ends the connections of a former process. Without them it needs WATCH. */
    private static final List<String> TO_KILL = List.of("client|list", "client|kill");

    /** Every release has these, and every copy sends them to its target. {@link TargetTrials} tries RESTORE. */
    private static final List<String> BASIC =
            List.of("multi", "exec", "scan", "get", "set", "incr", "del", "dump", "hget", "hset", "hgetall");

    private final DeploymentFacts facts;
    private final Selection selection;
    private final Existing existing;
    private final List<Finding> findings = new ArrayList<>();

    private PreflightChecks(DeploymentFacts facts, Selection selection, Existing existing) {
        this.facts = facts;
        this.selection = selection;
        this.existing = existing;
    }

    /** The failures that INFO alone proves. They prevent the start of a copy. */
    static List<Finding> fatal(DeploymentFacts facts, Selection selection) {
        PreflightChecks checks = new PreflightChecks(facts, selection, Existing.REPLACE);
        checks.databases();
        checks.eviction();
        return checks.findings.stream()
                .filter(finding -> finding.weight() == Weight.FAILS)
                .toList();
    }

    /** @param keywise whether the source is copied key by key; {@link KeywiseChecks} has more for that */
    static List<Finding> all(DeploymentFacts facts, Selection selection, Existing existing, boolean keywise) {
        PreflightChecks checks = new PreflightChecks(facts, selection, existing);
        checks.sides();
        checks.rights(keywise);
        checks.modules();
        checks.indexes();
        checks.formats();
        checks.databases();
        if (!keywise) {
            checks.sourceBuffers();
        }
        checks.targetState();
        checks.targetWrites();
        checks.eviction();
        checks.memory();
        checks.clocks();
        return checks.findings;
    }

    private void ok(String what) {
        findings.add(new Finding(Weight.OK, what, ""));
    }

    private void warn(String what, String advice) {
        findings.add(new Finding(Weight.WARNING, what, advice));
    }

    private void unchecked(String what, String advice) {
        findings.add(Finding.unchecked(what, advice));
    }

    private void fail(String what, String advice) {
        findings.add(new Finding(Weight.FAILS, what, advice));
    }

    static String number(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    /** Counts the keys in the databases that are copied. */
    private static long keys(List<ServerFacts> servers, IntPredicate copied) {
        return servers.stream()
                .flatMap(server -> server.keys().entrySet().stream())
                .filter(each -> copied.test(each.getKey()))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    private void sides() {
        ok("The source is " + side(facts.sources(), selection::hasSourceDatabase));
        ok("The target is " + side(facts.targets(), selection::hasDatabase));
        int libraries =
                facts.sources().stream().mapToInt(ServerFacts::libraries).max().orElse(0);
        if (libraries > 0) {
            ok("The source has " + libraries + " libraries of functions, which are copied too");
        }
    }

    private String side(List<ServerFacts> servers, IntPredicate copied) {
        return (servers.size() == 1 ? "one primary" : servers.size() + " primaries") + ", "
                + servers.stream()
                        .map(server -> server.version().toString())
                        .distinct()
                        .sorted()
                        .collect(Collectors.joining(" and "))
                + ", " + number(keys(servers, copied)) + " keys, "
                + mib(servers.stream()
                        .mapToLong(server -> server.number("used_memory"))
                        .sum())
                + " used";
    }

    private void rights(boolean keywise) {
        rights("source", facts.sources(), keywise ? Set.of("memory") : NeededRights.dispensable(), !keywise);
        Set<String> dispensable = new HashSet<>(TO_KILL);
        if (!selection.own().isNamed()) {
            dispensable.add("watch");
        }
        rights("target", facts.targets(), dispensable, false);
        facts.targets().forEach(this::commandsOfTarget);
    }

    private void commandsOfTarget(ServerFacts server) {
        ServerFacts.Rights rights = server.rights();
        List<String> absent = BASIC.stream().filter(rights.absent()::contains).toList();
        if (!absent.isEmpty()) {
            fail(
                    server.address() + " of the target has no " + String.join(", ", absent)
                            + ", which every copy needs",
                    "Ask its provider for that, or choose another target");
        }
        Predicate<String> isRefused =
                name -> rights.lacking().contains(name) || rights.absent().contains(name);
        List<String> toKill = TO_KILL.stream().filter(isRefused).toList();
        if (toKill.isEmpty()) {
            return;
        }
        String seen = "At " + server.address() + " of the target sync may not call " + String.join(", ", toKill);
        if (isRefused.test("watch")) {
            warn(
                    seen + ", nor watch: a write that arrives late on a lost connection can be applied twice",
                    grant(toKill) + ", or +watch");
        } else {
            ok(seen + ", so it guards each transaction by WATCH, which costs the target more");
        }
    }

    /**
     * @param dispensable commands without which a copy can be made
     * @param repairs whether those serve to repair single keys
     */
    private void rights(String side, List<ServerFacts> servers, Set<String> dispensable, boolean repairs) {
        for (ServerFacts server : servers) {
            ServerFacts.Rights rights = server.rights();
            String user = rights.user() == null ? "its user" : "user '" + rights.user() + "'";
            String place = "At " + server.address() + " of the " + side + " " + user + " may not call ";
            List<String> lackingDispensable = new ArrayList<>(rights.lacking());
            lackingDispensable.retainAll(dispensable);
            List<String> lacking = new ArrayList<>(NeededRights.summary(rights.lacking()));
            lacking.removeAll(dispensable);
            if (repairs && !lackingDispensable.isEmpty()) {
                warn(
                        place + String.join(", ", lackingDispensable)
                                + ": a key that comes to differ cannot be read by itself, so sync makes a new full"
                                + " copy instead",
                        grant(lackingDispensable));
            }
            if (rights.absent().contains("psync")) {
                fail(
                        server.address() + " of the " + side + " has no PSYNC, as some managed services have none",
                        "If its provider has renamed the command, give the name with --psync-command");
            }
            if (rights.keysLacking()) {
                fail(
                        "At " + server.address() + " of the " + side + " " + user + " may not use all keys",
                        "Grant them with ACL SETUSER: ~*");
            }
            if (!lacking.isEmpty()) {
                fail(place + String.join(", ", lacking), grant(lacking));
            } else if (!rights.unknown().isEmpty()) {
                unchecked(
                        "At " + server.address() + " of the " + side + " it could not be found out whether " + user
                                + " may call " + String.join(", ", rights.unknown()),
                        "See docs/permissions.md, or, from Redis 7.0 on, grant +acl|dryrun and"
                                + " +acl|whoami and ask again");
            }
        }
    }

    private static String grant(List<String> commands) {
        return "Grant it with ACL SETUSER: "
                + commands.stream().map(name -> "+" + name).collect(Collectors.joining(" "));
    }

    private void modules() {
        Set<String> atTarget = new TreeSet<>();
        facts.targets().forEach(server -> atTarget.addAll(server.modules()));
        Set<String> missing = new TreeSet<>();
        facts.sources().forEach(server -> missing.addAll(server.modules()));
        missing.removeAll(atTarget);
        missing.remove("lua"); // Valkey lists its own scripting engine, which has no keys
        if (!missing.isEmpty()) {
            warn(
                    "The source has modules that the target lacks: " + String.join(", ", missing)
                            + ". The copy stops at the first key of a type that one of them brings",
                    "Load them into the target, or do without them at the source: --exclude leaves out their keys, and not what is done to them");
        }
    }

    private void indexes() {
        Set<String> missing = new TreeSet<>();
        for (ServerFacts server : facts.sources()) {
            if (server.indexes() != null) {
                missing.addAll(server.indexes());
            } else if (server.modules().contains("search")) {
                unchecked(
                        "It could not be found out whether " + server.address()
                                + " has search indexes, which are not copied",
                        "Grant +ft._list and ask again");
            }
        }
        facts.targets().stream()
                .map(ServerFacts::indexes)
                .filter(Objects::nonNull)
                .forEach(missing::removeAll);
        if (!missing.isEmpty()) {
            warn(
                    "The source has search indexes that the target lacks, and they are not copied: "
                            + String.join(", ", missing),
                    "Create the same ones at the target with FT.CREATE. The keys that they index are copied");
        }
    }

    private void formats() {
        ServerFacts from = facts.sources().get(0);
        ServerFacts to = facts.targets().get(0);
        RdbFormat source = from.format();
        RdbFormat target = to.format();
        if (source == null || target == null) {
            unchecked(
                    "It could not be found out in which form values are written by "
                            + (source == null ? from.address() : to.address())
                            + ", so sync cannot say whether the target knows all types",
                    "Grant +function|dump and ask again. The copy stops at a value that the target"
                            + " cannot read, and names it");
            return;
        }
        List<String> refusals = RestoreStamp.refusals(source, target).stream()
                .map(stamp -> stamp.as().toString())
                .collect(Collectors.toCollection(ArrayList::new));
        if (source.knows(RdbFormat.REDIS_8_6) && !target.knows(RdbFormat.REDIS_8_6)) {
            refusals.add("a stream whose producers use IDMP");
        }
        if (source.knows(RdbFormat.REDIS_8_8) && !target.knows(RdbFormat.REDIS_8_8)) {
            refusals.add("a stream with entries that XNACK gave back");
        }
        if (refusals.isEmpty()) {
            ok("All types of the source (form " + source.version() + ") cross to the target (form " + target.version()
                    + ")");
        } else {
            warn(
                    "From form " + source.version() + " to form " + target.version() + " some types do not cross: "
                            + String.join(", ", refusals)
                            + ". The copy stops at the first key of one, unless --lose allows the loss",
                    "If the source has such keys, accept the loss with --lose, leave them out with --exclude, or choose another target");
        }
    }

    private void databases() {
        Set<Integer> used = new TreeSet<>();
        facts.sources().forEach(server -> used.addAll(server.keys().keySet()));
        used.removeIf(database -> !selection.hasSourceDatabase(database));
        long available = facts.sharded() ? 1 : facts.targets().get(0).setting("databases", 16);
        used.removeIf(database -> selection.map().database(database) < available);
        if (used.isEmpty()) {
            return;
        }
        String what = "The source has keys in database "
                + used.stream().map(String::valueOf).collect(Collectors.joining(", ")) + ", and "
                + (facts.sharded() ? "a Redis Cluster has database 0 only" : "the target has " + available);
        String advice = facts.sharded()
                ? "Choose database 0 (--databases 0), map the others to it (--map-database), or copy to a target that is no cluster"
                : "Set databases in the target's configuration to more, or choose some (--databases)";
        if (selection.keys().isAll()) {
            fail(what, advice);
        } else {
            unchecked(what + ". The copy stops if one of them is chosen", advice);
        }
    }

    private void sourceBuffers() {
        long rate = facts.writtenPerSecond();
        for (ServerFacts server : facts.sources()) {
            long backlog = server.number("repl_backlog_size");
            long shareOfRate = rate / facts.sources().size();
            if (rate > 0 && backlog / Math.max(1, shareOfRate) < SHORT_BACKLOG_SECONDS) {
                warn(
                        server.address() + " writes about " + mib(shareOfRate) + "/s, and its backlog of "
                                + mib(backlog)
                                + " holds that of " + backlog / Math.max(1, shareOfRate)
                                + " s: after a longer interruption sync needs a new full copy",
                        "Set repl-backlog-size to at least " + mib(shareOfRate * SHORT_BACKLOG_SECONDS));
            }
            long limit = replicaLimit(server);
            long meanwhile = shareOfRate * (server.number("used_memory_dataset") / SNAPSHOT_PER_SECOND + 1);
            if (limit > 0 && meanwhile > limit) {
                warn(
                        server.address() + " may write " + mib(meanwhile) + " while it makes its snapshot, and ends the"
                                + " connection at " + mib(limit) + " (client-output-buffer-limit replica)",
                        "Set it to more, or to 0, while the full copy is made");
            }
        }
        if (rate >= 0) {
            ok("The source writes about " + mib(rate) + "/s at the moment");
        }
    }

    /** The hard limit; 0 if there is none, or the server does not report it. */
    private static long replicaLimit(ServerFacts server) {
        String[] words =
                server.config().getOrDefault("client-output-buffer-limit", "").split(" ", -1);
        for (int i = 0; i + 1 < words.length; i++) {
            if (words[i].equals("slave") || words[i].equals("replica")) {
                return Long.parseLong(words[i + 1]);
            }
        }
        return 0;
    }

    private void targetState() {
        if (facts.owner() != null) {
            fail("Another process copies to this target: " + facts.owner(), "Stop that one first");
        }
        long targetKeys = keys(facts.targets(), selection::hasDatabase)
                - facts.storedCopy().ownKeys();
        boolean someOnly = !selection.keys().isAll()
                || selection.map().renames()
                || selection.own().isNamed();
        if (facts.storedCopy().exists()) {
            Finding objection = SelectionCheck.objection(facts.storedCopy().selection(), selection);
            if (objection == null) {
                ok("The target holds this copy already, and sync continues it");
            } else {
                findings.add(objection);
            }
        } else if (targetKeys > 0) {
            switch (existing) {
                case REPLACE ->
                    warn(
                            "The target has " + number(targetKeys) + " keys: those "
                                    + (someOnly ? "of the chosen ones " : "") + "that the source does not have will be"
                                    + " removed",
                            "If they are needed, choose another target");
                case FAIL -> {
                    String what = "The target has " + number(targetKeys) + " keys (--existing fail)";
                    String advice = selection.isAll()
                            ? "Empty it, or choose --existing replace or wipe"
                            : "Choose --existing replace, which touches only the chosen keys";
                    if (someOnly) {
                        unchecked(
                                what, "If some of the chosen ones are among them, the copy does not begin. " + advice);
                    } else {
                        fail(what, advice);
                    }
                }
                case WIPE ->
                    warn(
                            "The target has " + number(targetKeys) + " keys, and "
                                    + (selection.own().isNamed()
                                            ? "the chosen ones will be removed"
                                            : selection.isAll()
                                                    ? "will be emptied"
                                                    : "will be emptied, also of the keys that are not chosen")
                                    + " (--existing wipe)",
                            "");
                case KEEP -> throw new IllegalStateException("A copy cannot keep the target's keys");
            }
        }
    }

    private void targetWrites() {
        for (ServerFacts server : facts.targets()) {
            long wanted = server.setting("min-replicas-to-write", 0);
            if (wanted > server.number("connected_slaves")) {
                fail(
                        server.address() + " takes writes only with " + wanted
                                + " replicas (min-replicas-to-write), and has "
                                + server.number("connected_slaves"),
                        "Give it its replicas, or set it to less");
            }
            if ("err".equals(server.text("rdb_last_bgsave_status"))
                    && "yes".equals(server.config().get("stop-writes-on-bgsave-error"))) {
                fail(
                        server.address() + " takes no writes, since it could not save its data"
                                + " (stop-writes-on-bgsave-error)",
                        "See its log");
            }
            if (!server.config().containsKey("proto-max-bulk-len")) {
                unchecked(
                        server.address()
                                + " of the target does not show how large a value may be (CONFIG GET). The copy"
                                + " stops at one that it does not take, and names its key",
                        "");
            }
            for (String limit : List.of("proto-max-bulk-len", "client-query-buffer-limit")) {
                long bytes = server.setting(limit, USUAL_BULK);
                if (bytes < USUAL_BULK) {
                    warn(
                            server.address() + " takes values of up to " + mib(bytes) + " (" + limit
                                    + "). The copy builds a larger collection by commands, and stops at a larger string",
                            "Set it to " + USUAL_BULK + " or more, as it usually is");
                }
            }
        }
    }

    private void eviction() {
        for (ServerFacts server : facts.targets()) {
            if (server.mayEvict()) {
                fail(
                        server.address() + " of the target removes keys by itself when its memory is used up"
                                + " (maxmemory-policy " + server.text("maxmemory_policy")
                                + "), so the two would not stay equal",
                        "Set maxmemory-policy to noeviction while it is copied to");
            }
        }
    }

    private void memory() {
        if (facts.targets().stream().anyMatch(server -> server.number("maxmemory") == 0)) {
            return;
        }
        long room = facts.sumAtTarget("maxmemory");
        long data = facts.sumAtSource("used_memory_dataset");
        if (data > room && selection.isAll()) {
            fail(
                    "The data of the source takes " + mib(data) + ", and the target may take " + mib(room)
                            + " (maxmemory)",
                    "Set maxmemory to more, or add shards");
        } else if (facts.sumAtSource("used_memory") > room) {
            warn(
                    "The source uses " + mib(facts.sumAtSource("used_memory")) + ", and the target may take "
                            + mib(room) + " (maxmemory)",
                    "Watch it, or set maxmemory to more. A copy waits when the memory is used up");
        }
    }

    private void clocks() {
        for (ServerFacts from : facts.sources()) {
            for (ServerFacts to : facts.targets()) {
                long ahead = to.aheadMillis() - from.aheadMillis();
                if (Math.abs(ahead) > CLOCK_MILLIS) {
                    warn(
                            "The clock of " + to.address() + " of the target is " + number(Math.abs(ahead)) + " ms "
                                    + (ahead > 0 ? "ahead of" : "behind") + " that of " + from.address()
                                    + " of the source: keys expire there "
                                    + (ahead > 0 ? "too soon" : "too late"),
                            "Set the clocks by NTP");
                }
            }
        }
    }
}
