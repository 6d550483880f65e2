package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.Deal;
import dev.lockstep.sync.internal.sink.LeaseKeeper;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.preflight.CopyWay;
import dev.lockstep.sync.internal.preflight.KnownDeployment;
import dev.lockstep.sync.internal.preflight.PreflightRun;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Checks both sides, takes the lease, and prepares the target, for a single process or a member. Confined to one thread. */
final class CopyStart {

    /** A copy that may begin. The caller closes the keeper. */
    record Begun(CopyContext context, LeaseKeeper keeper, CopyRecord stored, CopyWay way) {}

    private final ServerAccess source;
    private final CopyOptions options;
    private final CopyEvents events;
    private final Function<CopyOptions, CopyContext> contexts;
    private final PreflightRun checks;
    private final PsyncOffer offer;
    private final KnownDeployment known;

    CopyStart(
            ServerAccess source,
            ServerAccess target,
            CopyOptions options,
            CopyEvents events,
            Function<CopyOptions, CopyContext> contexts)
            throws InterruptedException {
        this.source = source;
        this.options = options;
        this.events = events;
        this.contexts = contexts;
        this.checks = new PreflightRun(source, target, options);
        this.offer = checks.offer();
        checks.require(offer);
        this.known = checks.checkOtherCopies();
    }

    Begun begin() throws InterruptedException {
        try {
            CopyContext context = contexts.apply(options.member.isOnly() ? options : options.under(deal()));
            LeaseKeeper keeper = LeaseKeeper.start(context);
            boolean hasBegun = false;
            try {
                CopyRecord stored =
                        options.member.isOnly() ? beginAlone(context, keeper) : beginAsMember(context, keeper);
                hasBegun = true;
                return new Begun(context, keeper, stored, checks.way(offer, stored));
            } finally {
                if (!hasBegun) {
                    keeper.close();
                }
            }
        } catch (RetryLaterException e) {
            throw TargetPreparation.notPrepared(e);
        }
    }

    private CopyRecord beginAlone(CopyContext context, LeaseKeeper keeper)
            throws RetryLaterException, InterruptedException {
        CopyRecord stored = prepare(context, keeper.storedRecord());
        return keeper.foundDeal() ? new Dealer(source, context).takeBack() : stored;
    }

    /** The process that made the deal has prepared the target for all members. */
    private CopyRecord beginAsMember(CopyContext context, LeaseKeeper keeper)
            throws RetryLaterException, InterruptedException {
        try (TargetNode records = context.connectToRecords()) {
            context.ownership().register().join(records.connection());
        }
        return keeper.storedRecord();
    }

    private CopyRecord prepare(CopyContext context, CopyRecord found) throws InterruptedException {
        if (found.shards().isEmpty() || !known.isSourceOf(found)) { // a copy that resumes checks each write
            checks.checkMapping(offer);
        }
        TargetPreparation preparation = new TargetPreparation(context, events, known);
        CopyRecord stored = preparation.prepare(found);
        try {
            checks.checkOtherCopies(); // a copy in the other direction may have begun at the same time
        } catch (SyncException | OperatorNeededException e) {
            preparation.undo(stored);
            throw e;
        }
        preparation.removeMarks();
        return stored;
    }

    /** The target's deal, if this member fits it. Otherwise this process prepares the target as a single one would, and deals. */
    private Deal deal() throws RetryLaterException, InterruptedException {
        CopyContext whole = contexts.apply(options.with(next -> {
            next.dealsFor = next.member;
            next.member = Member.ONLY;
        }));
        Deal found = fittingDeal(whole);
        if (found != null) {
            return found;
        }
        LeaseKeeper keeper = LeaseKeeper.start(whole);
        try (keeper) {
            found = fittingDeal(whole); // members that start together deal only once
            if (found != null) {
                return found;
            }
            keeper.endDeal();
            prepare(whole, keeper.storedRecord());
            return new Dealer(source, whole).deal(options.member);
        }
    }

    private @Nullable Deal fittingDeal(CopyContext whole) throws RetryLaterException, InterruptedException {
        try (TargetNode records = whole.connectToRecords()) {
            ServerConnection node = records.connection();
            Deal deal = Deal.read(node, whole.own());
            return deal != null
                            && !deal.isEnded()
                            && deal.difference(options.member, options) == null
                            && known.isSourceOf(TargetStore.storedRecord(node, whole.own()))
                    ? deal
                    : null;
        }
    }
}
