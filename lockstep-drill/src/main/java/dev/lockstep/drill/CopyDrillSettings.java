package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a copy drill. Equal settings produce the same fault schedule and the same writes.
 *
 * <p>By default, one process copies by PSYNC, and the topologies and faults can be chosen. In the two variants, {@link #withoutPsync} and
 * {@link #withMembers}, they must keep their defaults.
 *
 * @param source the topology of the source; null to let the seed decide
 * @param target the topology of the target; null to let the seed decide
 * @param seed the random seed of the schedule and the writes
 * @param duration roughly how long faults are injected, with one fault every ten seconds; 10 s to 1 h
 * @param faults the faults to draw from
 * @param rate writes per second to the source, 10 to 20,000
 * @param keys the number of keys in the source before the copy begins, 1,000 to 10,000,000
 * @param serverBin the redis-server or valkey-server to run; null for the bundled one
 * @param changes how a source that refuses PSYNC reports changed keys; null for a source that allows PSYNC
 * @param members the number of processes that share the work of copying, 1 to 8
 */
public record CopyDrillSettings(
        @Nullable Kind source,
        @Nullable Kind target,
        long seed,
        Duration duration,
        Set<CopyFault> faults,
        int rate,
        int keys,
        @Nullable Path serverBin,
        @Nullable Changes changes,
        int members) {

    private static final Duration DEFAULT_DURATION = Duration.ofSeconds(40);
    private static final int DEFAULT_RATE = 500;
    private static final int DEFAULT_RATE_WITHOUT_PSYNC = 2_000;
    private static final int DEFAULT_KEYS = 20_000;

    /** A kind of deployment that is copied from or to. */
    public enum Kind {
        /** One server, which comes back with its data when it was killed. */
        STANDALONE,
        /** One primary, 2 replicas and 3 Sentinels. */
        SENTINEL,
        /** A Redis Cluster of 3 shards, each of one primary and 1 replica. */
        CLUSTER;

        /** Its name in lower case. */
        public String id() {
            return EnumIds.of(this);
        }

        /**
         * Reads an {@link #id}.
         *
         * @throws IllegalArgumentException if there is no such kind
         */
        public static Kind parse(String id) {
            return EnumIds.parse(
                    id,
                    List.of(values()),
                    "Invalid source or target '" + id + "': expected standalone, sentinel or cluster");
        }
    }

    /** How a source that refuses PSYNC reports changed keys. */
    public enum Changes {
        /** By CLIENT TRACKING. */
        TRACKING,
        /** By keyspace events only. */
        EVENTS,
        /** Not at all, so the copier scans all keys repeatedly. */
        NONE;

        /** Its name in lower case. */
        public String id() {
            return EnumIds.of(this);
        }

        /**
         * Reads an {@link #id}.
         *
         * @throws IllegalArgumentException if there is no such way
         */
        public static Changes parse(String id) {
            return EnumIds.parse(
                    id,
                    List.of(values()),
                    "Invalid value '" + id + "' for --without-psync: expected tracking, events or none");
        }
    }

    public CopyDrillSettings {
        DrillSettings.require(members >= 1 && members <= 8, "--members must be between 1 and 8, but was " + members);
        boolean fitsVariants = source == null
                && target == null
                && (faults.equals(CopyFault.defaults()) || faults.equals(Set.of(CopyFault.RESHARD_AND_PROMOTE)));
        DrillSettings.require(
                members == 1 || (changes == null && fitsVariants),
                "--members cannot be combined with --source, --target, --faults or --without-psync"
                        + ", except for --faults reshard-and-promote");
        DrillSettings.require(
                changes == null || fitsVariants,
                "--without-psync cannot be combined with --source, --target or --faults"
                        + ", except for --faults reshard-and-promote");
        DrillSettings.require(
                !faults.containsAll(Set.of(CopyFault.RESHARD_AND_PROMOTE, CopyFault.EXCHANGE_SOURCE)),
                "The faults reshard-and-promote and exchange-source cannot be combined");
        DrillSettings.require(
                CopyFault.all().containsAll(faults),
                "Unsupported fault: expected any of " + EnumIds.list(CopyFault.all()) + ", but got "
                        + EnumIds.list(faults));
        DrillSettings.require(!faults.isEmpty(), "A drill requires at least one fault");
        DrillSettings.require(
                duration.toSeconds() >= 10 && duration.toHours() <= 1,
                "The duration of a sync drill must be between 10s and 1h, but was " + Formats.duration(duration));
        DrillSettings.require(
                rate >= 10 && rate <= 20_000, "The rate must be between 10 and 20000 writes/s, but was " + rate);
        DrillSettings.require(
                keys >= 1_000 && keys <= 10_000_000,
                "The number of keys must be between 1000 and 10000000, but was " + keys);
        for (CopyFault fault : faults) {
            DrillSettings.require(
                    isApplicable(fault, source, target),
                    "The fault " + fault.id() + " is not supported for a sync from " + describe(source) + " to "
                            + describe(target));
        }
        faults = EnumSet.copyOf(faults);
    }

    /** Whether the fault applies to at least one permitted pair of topologies. Null permits any topology. */
    private static boolean isApplicable(CopyFault fault, @Nullable Kind source, @Nullable Kind target) {
        return Arrays.stream(Kind.values())
                .filter(from -> source == null || source == from)
                .anyMatch(from -> Arrays.stream(Kind.values())
                        .filter(to -> target == null || target == to)
                        .anyMatch(to -> fault.appliesTo(from, to)));
    }

    private static String describe(@Nullable Kind kind) {
        return kind == null ? "any topology" : kind.id();
    }

    /** Returns settings for 40 s of the default faults, with topologies chosen by the seed. */
    public static CopyDrillSettings random(long seed) {
        return new CopyDrillSettings(
                null, null, seed, DEFAULT_DURATION, CopyFault.defaults(), DEFAULT_RATE, DEFAULT_KEYS, null, null, 1);
    }

    public CopyDrillSettings withSeed(long other) {
        return new CopyDrillSettings(source, target, other, duration, faults, rate, keys, serverBin, changes, members);
    }

    /**
     * Returns these settings with the given topologies; null lets the seed decide. If all or the default faults were chosen, only those
     * that apply to these topologies remain.
     */
    public CopyDrillSettings between(@Nullable Kind from, @Nullable Kind to) {
        Set<CopyFault> applicable = EnumSet.copyOf(faults);
        if (faults.containsAll(CopyFault.defaults())) {
            applicable.removeIf(fault -> !isApplicable(fault, from, to));
        }
        return new CopyDrillSettings(from, to, seed, duration, applicable, rate, keys, serverBin, changes, members);
    }

    public CopyDrillSettings withDuration(Duration other) {
        return new CopyDrillSettings(source, target, seed, other, faults, rate, keys, serverBin, changes, members);
    }

    public CopyDrillSettings withFaults(Set<CopyFault> others) {
        return new CopyDrillSettings(source, target, seed, duration, others, rate, keys, serverBin, changes, members);
    }

    public CopyDrillSettings withRate(int other) {
        return new CopyDrillSettings(source, target, seed, duration, faults, other, keys, serverBin, changes, members);
    }

    public CopyDrillSettings withKeys(int other) {
        return new CopyDrillSettings(source, target, seed, duration, faults, rate, other, serverBin, changes, members);
    }

    /** Returns these settings with another server binary; null for the bundled one. */
    public CopyDrillSettings withServerBin(@Nullable Path other) {
        return new CopyDrillSettings(source, target, seed, duration, faults, rate, keys, other, changes, members);
    }

    /**
     * Returns these settings for a source that refuses PSYNC, at 2,000 writes per second. Such a drill has a fixed set of faults. The seed
     * decides their order and the topology of the source.
     *
     * @throws IllegalArgumentException if faults or topologies were chosen
     */
    public CopyDrillSettings withoutPsync(Changes changeDetection) {
        return new CopyDrillSettings(
                source,
                target,
                seed,
                duration,
                faults,
                DEFAULT_RATE_WITHOUT_PSYNC,
                keys,
                serverBin,
                changeDetection,
                members);
    }

    /**
     * Returns these settings with several members. The source is then a cluster with two shards per member. A fixed set of overlapping
     * faults is injected every 20 s; the seed decides their order and the topology of the target.
     *
     * @throws IllegalArgumentException if faults or kinds of deployments were chosen, or the source refuses PSYNC
     */
    public CopyDrillSettings withMembers(int count) {
        return new CopyDrillSettings(source, target, seed, duration, faults, rate, keys, serverBin, changes, count);
    }

    /** Whether the drill ends with a promotion instead of a cut-over. */
    public boolean promotes() {
        return faults.contains(CopyFault.RESHARD_AND_PROMOTE);
    }

    private Set<CopyFault> defaultFaults() {
        Set<CopyFault> defaults = CopyFault.defaults();
        defaults.removeIf(fault -> !isApplicable(fault, source, target));
        return defaults;
    }

    /** The command line that runs the same drill again. */
    public String command() {
        return new RepeatCommand()
                .option("--workload", "sync")
                .option("--without-psync", changes)
                .option("--members", members, 1)
                .option("--source", source)
                .option("--target", target)
                .option("--seed", seed)
                .option("--duration", duration)
                .option("--faults", EnumIds.list(faults), EnumIds.list(defaultFaults()))
                .option("--rate", rate, changes == null ? DEFAULT_RATE : DEFAULT_RATE_WITHOUT_PSYNC)
                .option("--keys", keys, DEFAULT_KEYS)
                .option("--server-bin", serverBin)
                .toString();
    }
}
