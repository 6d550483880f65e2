package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.transfer.target.Throttle;
import dev.lockstep.topology.Deployment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The user's options for a copy between deployments, or for a load of files into one. Effectively immutable: only {@link #with} changes
 * fields, on a clone that is not shared yet.
 */
public final class CopyOptions implements Cloneable {

    /** The folder in which replication data is buffered until the target has it. */
    public Path spoolRoot = Path.of("lockstep-spool");

    public long maxSpoolBytes = 8L << 30;
    /** What a new copy does with the keys that the target already has. */
    public Existing existing = Existing.FAIL;

    /** Whether a restart refuses another deployment at the target's address; see {@link TargetPin}. */
    public boolean pinsTarget;

    /** Whether a selection that matches none of the source's keys is refused. */
    public boolean failsOnEmpty = true;

    /** Whether to write to a target that cannot reject the delayed writes of a lost connection. */
    public boolean allowsUnfencedTarget;

    public KeySelection selection = KeySelection.ALL;
    /** The rate limit in keys; 0 for none. */
    public long keysPerSecond;
    /** The rate limit in bytes; 0 for none. */
    public long bytesPerSecond;

    public SyncListener listener = SyncListener.NONE;
    /** Whether to start even if the replication backlog would fill the {@code maxmemory} of the source. */
    public boolean ignoresSourceMemory;
    /** The user's consent ({@code --accept-loss}): a shard that was last live before this time may follow a source that has lost writes. */
    public Instant acceptsLossUpTo = Instant.EPOCH;
    /** Whether the copy will end with a cut-over, which hands the target over to the application. */
    public boolean endsByCutOver;
    /** Whether the operator stops the source's writers for the cut-over, so that no pause is needed. */
    public boolean writesStopped;

    /** Whether the source accepts writes again after the cut-over. */
    public boolean leavesSourceOpen;
    /** A target that was cut over at or before this time may be overwritten. A later cut-over stops the copy. */
    public Instant overwritesCutOverUpTo = Instant.EPOCH;

    /** Whether this is {@code cut-over --source-lost}, which takes the leases from their holders without waiting. */
    public boolean promotes;

    /** The parts of values that may be dropped because an older target cannot store them. */
    public Set<Loss> allowedLosses = Set.of();
    /** Which process this is, if several members divide the source's slots among them. */
    public Member member = Member.ONLY;
    /** The slots of each member. Null unless this process runs as a member. */
    public @Nullable SlotAssignment assignment;
    /** Null, unless this process briefly holds the whole copy's lease to assign the slots. It is then the member that it will become. */
    public @Nullable Member assigningMember;

    /** Whether to copy by PSYNC or key by key. */
    public Way way = Way.AUTO;
    /** The command name under which the source offers PSYNC. */
    public PsyncName psyncName = PsyncName.DEFAULT;

    /** How often a key-by-key copy scans all keys to check the source's notifications. Only tests shorten it. */
    public Duration checkInterval = Duration.ofMinutes(1);

    public CopyOptions with(Consumer<CopyOptions> change) {
        try {
            CopyOptions next = (CopyOptions) clone();
            change.accept(next);
            return next;
        } catch (CloneNotSupportedException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns these options restricted to the slots that are assigned to this member. */
    public CopyOptions withAssignment(SlotAssignment newAssignment) {
        return with(next -> {
            next.assignment = newAssignment;
            next.selection = selection.restrictToSlots(newAssignment.slotsOf(member));
        });
    }

    public Throttle newThrottle(LongSupplier nanoClock) {
        return new Throttle(new RateLimiter(keysPerSecond, nanoClock), new RateLimiter(bytesPerSecond, nanoClock));
    }

    /** This copy's subfolder of the spool folder, so that several copies can share that. */
    public Path spoolFolder(Deployment source, Deployment target) {
        return spoolRoot.resolve(fileName(
                DeploymentIdentity.configuredAddress(source) + " " + DeploymentIdentity.configuredAddress(target)));
    }

    /** The file of {@link TargetPin}. It is outside {@link #spoolFolder}, so that it outlasts a change of the source's URI. */
    Path pinFile(Deployment target) {
        Deployment sorted = target.toBuilder()
                .seeds(target.seeds().stream().sorted().toList())
                .build();
        return spoolRoot.resolve(fileName(DeploymentIdentity.configuredAddress(sorted)) + ".pin");
    }

    private String fileName(String addresses) {
        CRC32C checksum = new CRC32C();
        String copySuffix = selection.metadataKeys().isNamed()
                ? " " + selection.metadataKeys().name()
                : "";
        copySuffix += eventualMember().isOnly() ? "" : " " + eventualMember();
        checksum.update((addresses + copySuffix).getBytes(StandardCharsets.UTF_8));
        return Long.toHexString(checksum.getValue());
    }

    /** The member that this process runs as, even while it holds the whole copy's lease to assign the slots. */
    public Member eventualMember() {
        return Objects.requireNonNullElse(assigningMember, member);
    }
}
