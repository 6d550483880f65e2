package dev.lockstep.sync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The settings of a copy, which keeps a target deployment equal to a source: the two deployments, the keys to copy, and limits. Immutable;
 * every setter returns a new object.
 *
 * <p>A copy is <em>live</em> once it has transferred the existing data and caught up with the source's writes. A <em>cut-over</em> ends the
 * copy so that the application can switch to the target: it stops the source's writes, and verifies that both sides are equal.
 */
public final class SyncSettings {

    private final Deployment source;
    private final Deployment target;
    private final CopyOptions options;

    SyncSettings(Deployment source, Deployment target, CopyOptions options) {
        this.source = source;
        this.target = target;
        this.options = options;
    }

    static SyncSettings of(Deployment source, Deployment target) {
        if (source.database() != 0 || target.database() != 0) {
            throw new IllegalArgumentException(
                    "The URIs must not select a database (source: " + source.database() + ", target: "
                            + target.database()
                            + "). Remove the database number from the URIs, and use --databases to choose which"
                            + " databases to copy");
        }
        return new SyncSettings(source, target, new CopyOptions()).pinTarget(true);
    }

    /**
     * The folder for data that has arrived and is not applied yet; {@code lockstep-spool} in the working directory if not set. It
     * is created if missing. The same copy, restarted with the same folder, resumes from its contents.
     */
    public SyncSettings spool(Path folder) {
        return with(next -> next.spoolRoot = folder);
    }

    /** The maximum size of the spool folder per source shard; 8 GiB if not set. */
    public SyncSettings spoolBytes(long maxBytes) {
        if (maxBytes < 1 << 20) {
            throw new IllegalArgumentException(
                    "The size limit of the spool directory (the on-disk replication buffer) must be at least 1 MiB,"
                            + " but was " + maxBytes + " bytes");
        }
        return with(next -> next.maxSpoolBytes = maxBytes);
    }

    /**
     * Makes this process one of several that divide the slots of a source cluster among them. All members need the same settings, except
     * for the spool and the limits, which apply per process. Only a {@link CutOverOrder} can cut such a copy over. {@link Member#ONLY} if
     * not set.
     */
    public SyncSettings member(Member member) {
        Objects.requireNonNull(member);
        return with(next -> next.member = member);
    }

    /** What a new copy does with the keys that the target already has; {@link Existing#FAIL} if not set. */
    public SyncSettings existing(Existing existing) {
        return with(next -> next.existing = Objects.requireNonNull(existing, "existing"));
    }

    /**
     * Guards against copying nothing by mistake; on if not set. A new copy and a cut-over are then refused if the patterns and databases
     * select none of the source's keys. An empty source is refused if it would replace the target's keys.
     */
    public SyncSettings failOnEmpty(boolean fail) {
        return with(next -> next.failsOnEmpty = fail);
    }

    /**
     * Copies to a target that refuses both {@code CLIENT KILL} and {@code WATCH}, as some proxies do. After a lost connection, a delayed
     * write may then run twice, or overwrite a newer value. Off if not set.
     */
    public SyncSettings allowUnfencedTarget(boolean allow) {
        return with(next -> next.allowsUnfencedTarget = allow);
    }

    /**
     * Starts even if the replication backlog that a copy needs would fill the source's {@code maxmemory}. The source may then
     * evict keys or refuse writes. Off if not set.
     */
    public SyncSettings ignoreSourceMemory(boolean ignore) {
        return with(next -> next.ignoresSourceMemory = ignore);
    }

    /**
     * Accepts the loss of writes that the source has suffered up to {@code time}, and so removes those writes from the target too. If not
     * set, and after any later loss, the copy {@linkplain SyncException#sourceLostData fails} when its source comes back without writes
     * that the target has. {@link Instant#MAX} accepts every loss, which suits a cache.
     */
    public SyncSettings acceptLoss(Instant time) {
        return with(next -> next.acceptsLossUpTo = Objects.requireNonNull(time, "time"));
    }

    /**
     * Remembers the target in a file in the spool folder. A later start then fails with a {@link SyncException} if the target's address
     * leads to another deployment that holds keys, whatever {@link #existing} says. The pin follows the target's restarts and failovers. On
     * if not set.
     */
    public SyncSettings pinTarget(boolean pin) {
        return with(next -> next.pinsTarget = pin);
    }

    /**
     * Lets the copy overwrite a target that was cut over or promoted at or before {@code time}. If not set, a copy to
     * such a target refuses to start, and its message gives the time. A later cut-over is protected again.
     */
    public SyncSettings overwriteCutOver(Instant time) {
        Objects.requireNonNull(time);
        return with(next -> next.overwritesCutOverUpTo = time);
    }

    /**
     * Allows the copy to drop these parts of values if the target does not support them: {@code field-expiry}, {@code member-expiry},
     * {@code released-entries}, {@code duplicate-ids}. If not set, the copy fails at such a value, and the message gives the name to pass
     * here.
     *
     * @throws IllegalArgumentException if a name is none of these
     */
    public SyncSettings lose(String... lossNames) {
        Set<Loss> losses = Arrays.stream(lossNames).map(Loss::named).collect(Collectors.toUnmodifiableSet());
        return with(next -> next.allowedLosses = losses);
    }

    /**
     * Declares that {@link Sync#cutOver} will end this copy. {@link #preflight} and {@link #start} then also check the requirements of a
     * cut-over, and fail before anything is copied. Off if not set; the cut-over makes the same checks when it begins.
     */
    public SyncSettings endsByCutOver(boolean ends) {
        return with(next -> next.endsByCutOver = ends);
    }

    /**
     * Declares that the caller stops all writers before {@link Sync#cutOver}, for a source that cannot pause writes. The cut-over then
     * pauses nothing, compares every key, and fails if the source's command counters show a write meanwhile. Off if not set.
     */
    public SyncSettings writesStopped(boolean stopped) {
        return with(next -> next.writesStopped = stopped);
    }

    /** As {@link CutOverOrder#leaveSourceOpen}, for {@link Sync#cutOver}. */
    public SyncSettings leaveSourceOpen(boolean open) {
        return with(next -> next.leavesSourceOpen = open);
    }

    /**
     * The name under which the source offers {@code PSYNC}, if its operator has renamed the command. Messages never show it.
     *
     * @throws IllegalArgumentException if it is blank
     */
    public SyncSettings psyncCommand(String name) {
        return with(next -> next.psyncName = next.psyncName.with(name));
    }

    /**
     * As {@link #psyncCommand(String)}, for a source where the command's name differs from node to node. In each shard, the copy prefers
     * the nodes that were passed to this method.
     */
    public SyncSettings psyncCommand(NodeAddress node, String name) {
        return with(next -> next.psyncName = next.psyncName.with(node, name));
    }

    /**
     * Chooses between replication with {@code PSYNC} and copying key by key with {@code DUMP} and {@code RESTORE}; {@link Way#AUTO} if not
     * set. A copy that has begun with {@code PSYNC} cannot continue key by key.
     */
    public SyncSettings way(Way way) {
        return with(next -> next.way = Objects.requireNonNull(way, "way"));
    }

    /**
     * Copies only keys that match one of these patterns, as {@code KEYS} takes them; all if there is none. Other keys of the target
     * stay unchanged.
     */
    public SyncSettings include(String... patterns) {
        return withSelection(selection().databases(), selection().filter().including(patterns));
    }

    /** Leaves out keys that match one of these patterns, also if they match one of {@link #include}. */
    public SyncSettings exclude(String... patterns) {
        return withSelection(selection().databases(), selection().filter().excluding(patterns));
    }

    /**
     * Copies only these databases, each to the target database with the same number. An empty set selects all.
     *
     * @throws IllegalArgumentException if a number is negative
     */
    public SyncSettings databases(Set<Integer> numbers) {
        if (numbers.stream().anyMatch(number -> number < 0)) {
            throw new IllegalArgumentException("Database numbers must not be negative, but one was "
                    + numbers.stream().min(Integer::compare).orElseThrow());
        }
        return withSelection(numbers, selection().filter());
    }

    /**
     * Copies a database of the source to one of another number. Several may become one, unless they have keys of the same name.
     * {@link #databases} still takes the source's numbers.
     *
     * @throws IllegalArgumentException if a number is negative, or the database is mapped already
     */
    public SyncSettings mapDatabase(int from, int to) {
        return withKeyMap(selection().mapping().withDatabase(from, to));
    }

    /**
     * Replaces the key prefix {@code from} with {@code to}. An empty {@code from} adds a prefix, and an empty {@code to} removes one. If
     * several mappings match a key, the longest prefix wins. A key that is not renamed must not begin with a new prefix. Include and
     * exclude patterns still match the source's names.
     *
     * @throws IllegalArgumentException if this mapping and another could produce the same name
     */
    public SyncSettings mapPrefix(String from, String to) {
        return withKeyMap(selection().mapping().withPrefix(from, to));
    }

    /**
     * Lets this copy share its target with copies of other sources, each under another name. It begins only if its databases,
     * patterns and mappings keep its keys apart from theirs. It changes no other keys, even with {@link Existing#WIPE}, and removes
     * no function libraries.
     *
     * @throws IllegalArgumentException unless the name has 1 to 40 of ASCII's letters and digits, '_', '.' and '-'
     */
    public SyncSettings copyName(String name) {
        return with(next -> next.selection = new KeySelection(
                selection().databases(), selection().filter(), selection().mapping(), MetadataKeys.named(name)));
    }

    private SyncSettings withKeyMap(KeyMapping map) {
        return with(next -> next.selection = new KeySelection(
                selection().databases(), selection().filter(), map, selection().metadataKeys()));
    }

    private SyncSettings withSelection(Set<Integer> databases, KeyFilter keys) {
        return with(next -> next.selection = new KeySelection(
                databases, keys, selection().mapping(), selection().metadataKeys()));
    }

    /**
     * The maximum number of snapshot keys and stream commands sent per second, over all source shards. 0, the default, means no limit.
     *
     * @throws IllegalArgumentException if it is negative
     */
    public SyncSettings keysPerSecond(long maxPerSecond) {
        return with(next -> next.keysPerSecond = requireValidRate(maxPerSecond));
    }

    /** As {@link #keysPerSecond}, but limits bytes. */
    public SyncSettings bytesPerSecond(long maxPerSecond) {
        return with(next -> next.bytesPerSecond = requireValidRate(maxPerSecond));
    }

    private static long requireValidRate(long maxPerSecond) {
        if (maxPerSecond < 0) {
            throw new IllegalArgumentException(
                    "The rate limit must not be negative (0 means unlimited), but was " + maxPerSecond);
        }
        return maxPerSecond;
    }

    /** The listener for the copy's events; none if not set. */
    public SyncSettings listener(SyncListener listener) {
        return with(next -> next.listener = listener);
    }

    private SyncSettings with(Consumer<CopyOptions> change) {
        return new SyncSettings(source, target, options.with(change));
    }

    /**
     * Checks source and target, and starts the copy. If a server is loading or busy, this method logs that and waits.
     *
     * @throws dev.lockstep.topology.TopologyException if the source or the target cannot be reached
     * @throws SyncException if another process is copying to the target, or the target cannot be copied to
     */
    public Sync start() {
        return Sync.start(validateForCopy());
    }

    /**
     * Checks both sides, and reports what prevents the copy and what to expect. It changes nothing, on the servers or locally, and
     * takes a few seconds. It waits for a server as {@link #start} does.
     *
     * @throws dev.lockstep.topology.TopologyException if one of the two cannot be reached
     * @throws SyncException if both are the same, or one does not answer
     */
    public Preflight preflight() throws InterruptedException {
        return Sync.preflight(validateForCopy());
    }

    private SyncSettings validateForCopy() {
        if (options.existing == Existing.KEEP) {
            throw new SyncException(
                    "'--existing keep' applies only to restoring or loading files: a continuous sync must be the only"
                            + " writer of its keys. Use --existing fail or --existing replace, or take a backup and"
                            + " restore it");
        }
        if (!options.member.isOnly()) {
            validateMemberSettings();
        }
        return this;
    }

    private void validateMemberSettings() {
        if (source.mode() != Deployment.Mode.CLUSTER) {
            throw new SyncException("--member splits the shards of a cluster among sync processes, but the source "
                    + source + " has only one shard. Remove --member, or use a redis-cluster:// URI for the source");
        }
        if (options.existing == Existing.WIPE) {
            throw new SyncException(
                    "'--existing wipe' cannot be combined with --member, because flushing the target would delete"
                            + " keys that other sync processes have copied. Empty the target first, or use --existing"
                            + " replace");
        }
        if (options.endsByCutOver) {
            throw new SyncException("A sync process started with --member cannot cut over on its own. Keep all sync"
                    + " processes running, and run lockstep cut-over");
        }
    }

    Deployment source() {
        return source;
    }

    CopyOptions options() {
        return options;
    }

    Deployment target() {
        return target;
    }

    /** See {@link CopyOptions#checkInterval}. */
    SyncSettings checkInterval(Duration interval) {
        return with(next -> next.checkInterval = interval);
    }

    KeySelection selection() {
        return options.selection;
    }

    @Override
    public String toString() {
        return "from " + source + " to " + target;
    }
}
