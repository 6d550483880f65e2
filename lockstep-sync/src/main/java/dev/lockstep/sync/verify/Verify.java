package dev.lockstep.sync.verify;

import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.verify.live.LiveProof;
import dev.lockstep.sync.internal.verify.run.VerifyRun;
import dev.lockstep.sync.internal.verify.run.VerifySettings;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Compares two deployments of any kind and sharding: whether the target holds exactly the keys of the source, with the same values, types
 * and expiry times. It only reads.
 *
 * <pre>{@code
 * VerifyResult result = Verify.between(source, target).run();
 * }</pre>
 *
 * <p>Both sides may be written to meanwhile, so a key that differs or changes is read again. It is equal only if it stayed unchanged in the
 * source until the target had caught up and was read. It is different once the target has caught up and neither side has changed for a
 * fifth of the {@link #patience}. A key that keeps changing for the whole patience is unsettled.
 *
 * <p>It ignores the keys that begin with {@code lockstep:ck:}, in which a copy stores its progress, and a server's internals: encodings,
 * access times, idle times of consumers. Not thread-safe; may run several times.
 */
public final class Verify {

    private final Deployment source;
    private final Deployment target;
    private KeyFilter filter = KeyFilter.ALL;
    private Set<Integer> databases = Set.of();
    private long maxKeysPerSecond;
    private int maxReportedKeys = 100;
    private Duration patience = Duration.ofSeconds(10);
    private KeyMapping mapping = KeyMapping.NONE;
    private boolean comparesFieldExpiry = true;
    private boolean isTargetShared;
    private boolean allowsEmptySelection;
    private List<SlotRange> slots = List.of(SlotRange.ALL);
    private VerifyListener listener = _ -> {};

    private Verify(Deployment source, Deployment target) {
        this.source = source;
        this.target = target;
    }

    /** A comparison of all keys. A single server is read from even if it is a replica. */
    public static Verify between(Deployment source, Deployment target) {
        return new Verify(source, target);
    }

    /** Compares only keys that match one of these patterns, as {@code KEYS} takes them; all if there is none. */
    public Verify include(String... patterns) {
        filter = filter.including(patterns);
        return this;
    }

    /** Leaves out keys that match one of these patterns, also if they match one of {@link #include}. */
    public Verify exclude(String... patterns) {
        filter = filter.excluding(patterns);
        return this;
    }

    /**
     * Selects the databases to compare. By default, all databases with keys on either side are compared. But if a URI names a database
     * other than 0, only the databases of the two URIs are compared.
     *
     * @throws IllegalArgumentException if a number is negative, or a URI also names a database
     */
    public Verify databases(Set<Integer> numbers) {
        if (numbers.stream().anyMatch(number -> number < 0)) {
            throw new IllegalArgumentException("Database numbers must not be negative, but got " + numbers);
        }
        if (!numbers.isEmpty() && (source.database() != 0 || target.database() != 0)) {
            throw new IllegalArgumentException("Databases are specified both with --databases and in the URIs (source: "
                    + source.database() + ", target: " + target.database() + "); specify them in only one place");
        }
        databases = Set.copyOf(numbers);
        return this;
    }

    /**
     * Compares a database of the source with one of another number, as {@link dev.lockstep.sync.SyncSettings#mapDatabase} copies it.
     *
     * @throws IllegalArgumentException if a number is negative, the database is mapped already, or the deployments name databases
     */
    public Verify mapDatabase(int from, int to) {
        return withMapping(mapping.withDatabase(from, to));
    }

    /**
     * Looks for keys under the names that {@link dev.lockstep.sync.SyncSettings#mapPrefix} gives them. The result has the source's names.
     *
     * @throws IllegalArgumentException if it could give two keys the same name, or the deployments name databases
     */
    public Verify mapPrefix(String from, String to) {
        return withMapping(mapping.withPrefix(from, to));
    }

    /**
     * Declares that several sources are copied into the target (see {@code SyncSettings.copyName}). Function libraries that only the target
     * has are then not reported. This does not change which keys are compared.
     */
    public Verify sharedTarget() {
        isTargetShared = true;
        return this;
    }

    /**
     * Accepts patterns or databases that select none of the source's keys. By default the verdict is then {@code UNSETTLED}, because a
     * misspelt pattern would make any target equal.
     */
    public Verify allowEmptySelection() {
        allowsEmptySelection = true;
        return this;
    }

    /**
     * Compares only the share of one member, which is one of several processes that split the work. The result says nothing about the other
     * shares.
     *
     * <p>A share is a fixed range of hash slots, computed from the keys' names at the source. So all members together compare each key
     * once, whenever each of them runs and whatever kind the deployments are. Member 0 also compares the function libraries.
     */
    public Verify member(Member member) {
        return slots(List.of(new SlotRange(
                KeySlot.COUNT * member.index() / member.count(),
                KeySlot.COUNT * (member.index() + 1) / member.count() - 1)));
    }

    /**
     * Compares only the keys whose source names hash to these slots, such as those from {@code Sync.slots()}. It overrides an earlier call
     * of {@code member}. Function libraries are compared only if slot 0 is included.
     */
    public Verify slots(List<SlotRange> chosen) {
        slots = List.copyOf(chosen);
        return this;
    }

    private Verify withMapping(KeyMapping other) {
        if (!settings().databasesOfUris().isEmpty()) {
            throw new IllegalArgumentException("Keys cannot be mapped when the URIs specify databases (source: "
                    + source.database() + ", target: " + target.database()
                    + "); remove the database numbers from the URIs, and use --databases and --map-database");
        }
        mapping = other;
        return this;
    }

    /**
     * Ignores the parts of values that the copy was told to drop by {@link dev.lockstep.sync.SyncSettings#lose}. With {@code field-expiry},
     * the expiry times of hash fields are not compared. The other names have no effect here.
     *
     * @throws IllegalArgumentException if a name is unknown
     */
    public Verify lose(String... features) {
        comparesFieldExpiry = !Arrays.stream(features).map(Loss::named).toList().contains(Loss.FIELD_EXPIRY);
        return this;
    }

    /**
     * The most keys per second that are read from each side. 0, the default, means no limit.
     *
     * @throws IllegalArgumentException if it is negative
     */
    public Verify rate(long keysPerSecond) {
        if (keysPerSecond < 0) {
            throw new IllegalArgumentException(
                    "The rate must be a positive number of keys per second, or 0 for no limit, but was "
                            + keysPerSecond);
        }
        maxKeysPerSecond = keysPerSecond;
        return this;
    }

    /**
     * Limits the lists of differing keys and of unsettled keys in the result; 100 if not set. All are counted.
     *
     * @throws IllegalArgumentException if it is negative
     */
    public Verify named(int maxKeys) {
        if (maxKeys < 0) {
            throw new IllegalArgumentException("The number of keys to report must not be negative, but was " + maxKeys);
        }
        maxReportedKeys = maxKeys;
        return this;
    }

    /**
     * How long a key may keep changing on either side; 10 s if not set. A key differs if it stays unchanged and different for a
     * fifth of this time. If the target is fed neither by {@code Sync} with PSYNC nor by REPLICAOF, its lag is unknown, and
     * taken to be a twentieth of this time.
     *
     * @throws IllegalArgumentException if it is not positive
     */
    public Verify patience(Duration patience) {
        if (patience.isNegative() || patience.isZero()) {
            throw new IllegalArgumentException("patience (the time to wait for a differing key to match) must be"
                    + " positive, but was " + patience.toMillis() + " ms");
        }
        this.patience = patience;
        return this;
    }

    /** The listener for the progress. */
    public Verify listener(VerifyListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Compares, on this thread and some of its own; no thread or connection outlives the call.
     *
     * @throws TopologyException if no verified primary of one of them can be found
     * @throws SyncException if a server refuses what has to be asked, or does not answer for longer than its deployment's timeout
     * @throws InterruptedException if this thread is interrupted, which is how to stop it
     */
    public VerifyResult run() throws InterruptedException {
        return VerifyRun.compare(settings(), /* monitorsWrites= */ true);
    }

    /**
     * Returns this comparison as the check for a cut-over (the switch of the application to the target) with a short write pause; see
     * {@link dev.lockstep.sync.Sync#cutOver}. It compares every key while writes continue, and compares a key again whenever the source or
     * the target reports a change. Only the last changed keys are compared during the pause. So it proves that each key was equal after its
     * last reported change.
     *
     * <p>It must select the same keys as the copy. If the target refuses {@code CLIENT TRACKING}, it compares everything during the pause.
     *
     * @param results receives the result, before the cut-over returns
     * @throws IllegalArgumentException if a URI names a database, or this compares only some {@link #slots}
     */
    public Proof liveProof(Consumer<VerifyResult> results) {
        if (SlotRange.toSet(slots).cardinality() < KeySlot.COUNT) {
            throw new IllegalArgumentException(
                    "A cut-over must verify all slots; do not restrict the comparison with --member or a slot range");
        }
        if (!settings().databasesOfUris().isEmpty()) {
            throw new IllegalArgumentException("Sync does not support database numbers in URIs (source: "
                    + source.database() + ", target: " + target.database() + "); use --databases instead");
        }
        return new LiveProof(settings(), results);
    }

    /** The present settings, which later calls do not change. */
    private VerifySettings settings() {
        return new VerifySettings(
                source,
                target,
                filter,
                databases,
                maxKeysPerSecond,
                maxReportedKeys,
                patience,
                mapping,
                comparesFieldExpiry,
                isTargetShared,
                allowsEmptySelection,
                SlotRange.toSet(slots),
                listener);
    }
}
