package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.server.PsyncName;
import dev.lockstep.sync.internal.server.RateLimiter;
import dev.lockstep.topology.Deployment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What the user has chosen for a copy or a load. The setters of {@code SyncSettings} explain each option. Only {@link #with} changes
 * one, before the object is shared.
 */
public final class CopyOptions implements Cloneable {

    public Path spool = Path.of("lockstep-spool");
    public long spoolBytes = 8L << 30;
    public Existing existing = Existing.REPLACE;

    /** Whether an empty source may empty the target. */
    public boolean emptiesTarget;

    public Selection selection = Selection.ALL;
    public long keysPerSecond;
    public long bytesPerSecond;
    public SyncListener listener = SyncListener.NONE;
    public boolean ignoresSourceMemory;
    public boolean acceptsLoss;
    public boolean endsByCutOver;
    public boolean writesStopped;
    /** The marks of cut-overs up to this time do not stop the copy. */
    public Instant overwritesCutOver = Instant.EPOCH;

    public Set<Loss> losses = Set.of();
    public Member member = Member.ONLY;
    /** Null unless this process works as a member. */
    public @Nullable Deal deal;
    /** The member that this process will be, while it has the whole copy to make a deal; else null. */
    public @Nullable Member dealsFor;

    public Way way = Way.AUTO;
    public PsyncName psync = PsyncName.USUAL;

    /** How often a copy key by key scans all keys to check the source's notifications. Only tests shorten it. */
    public Duration checkEvery = Duration.ofMinutes(1);

    /** A changed copy of these options. */
    public CopyOptions with(Consumer<CopyOptions> change) {
        try {
            CopyOptions next = (CopyOptions) clone();
            change.accept(next);
            return next;
        } catch (CloneNotSupportedException e) {
            throw new AssertionError(e);
        }
    }

    /** The options of this member, with its share of the slots. */
    public CopyOptions under(Deal found) {
        return with(next -> {
            next.deal = found;
            next.selection = selection.inSlots(found.share(member));
        });
    }

    /** @param clock monotonic nanoseconds */
    public Throttle newThrottle(LongSupplier clock) {
        return new Throttle(new RateLimiter(keysPerSecond, clock), new RateLimiter(bytesPerSecond, clock));
    }

    /** This copy's subfolder of the spool folder, so that several copies can share that. */
    public Path spoolFolder(Deployment source, Deployment target) {
        CRC32C names = new CRC32C();
        String copy = selection.own().isNamed() ? " " + selection.own().name() : "";
        copy += member.isOnly() ? "" : " " + member;
        names.update((DeploymentIdentity.asTyped(source) + " " + DeploymentIdentity.asTyped(target) + copy)
                .getBytes(StandardCharsets.UTF_8));
        return spool.resolve(Long.toHexString(names.getValue()));
    }
}
