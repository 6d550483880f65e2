package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.command.ExpectedReply;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.SelectionDecision;
import dev.lockstep.sync.internal.command.SlotCommand;
import dev.lockstep.sync.internal.command.TargetFit;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.spool.ArrivalTimes;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.failure.StreamStopsException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Decides how units are applied to one target. Confined to one thread. */
public final class Planner {

    /** These set expiry times of hash fields, which get no grace. Nor do those in the payload of a RESTORE. */
    private static final Set<ReplicatedCommand> FIELD_EXPIRIES =
            Set.of(ReplicatedCommand.HPEXPIREAT, ReplicatedCommand.HSETEX);

    private static final byte[] OWN = OwnKeys.beginning();
    private static final int FIRST_ID_OF_XCLAIM = 5;

    private final TargetShape target;
    private final TargetFit fit;
    private final Selection selection;
    private final LongSupplier wallClock;
    private final ArrivalTimes arrivals;
    /** The result of the last lookup. Most units are in the same part as the one before. */
    private ArrivalTimes.Part arrived = new ArrivalTimes.Part(0, OptionalLong.empty());

    private boolean delaysExpiry;
    private boolean claimsDeletedEntries;
    private boolean readsClaimedEntries;
    private Supplier<List<String>> fenceKeys = List::of;

    /**
     * @param wallClock milliseconds since 1970
     * @param arrivals when each part of the stream arrived
     */
    public Planner(TargetFit fit, Selection selection, LongSupplier wallClock, ArrivalTimes arrivals) {
        this.arrivals = arrivals;
        this.target = fit.shape();
        this.fit = fit;
        this.selection = selection;
        this.wallClock = wallClock;
    }

    /** Whether expiry times are written with {@link ExpiryGrace#GRACE grace} from now on. */
    public void delayExpiry(boolean on) {
        delaysExpiry = on;
    }

    /** Names further own keys that a swap of databases must leave in database 0. */
    public void keepInPlace(Supplier<List<String>> keys) {
        fenceKeys = keys;
    }

    /**
     * Says that the source is older than Redis 7.0. Its XCLAIM keeps a deleted entry pending, while a later release drops the entry and
     * replies with nothing. So that reply shows a difference.
     */
    public void expectClaimsOfDeletedEntries() {
        claimsDeletedEntries = true;
    }

    /** Says that only the target is older than Redis 7.0. It would keep such an entry pending, and shows that only without JUSTID. */
    public void readClaimedEntries() {
        readsClaimedEntries = true;
    }

    public boolean delaysExpiry() {
        return delaysExpiry;
    }

    /** Handles commands that sync or the target does not know. */
    @FunctionalInterface
    public interface Others {
        /** Returns whether it has handled the command, which is then skipped. */
        boolean take(int database, CommandWords command) throws RetryLaterException, InterruptedException;
    }

    /** @throws OperatorNeededException if the unit has a command that cannot be applied */
    public Plan plan(Unit unit, Others others) throws RetryLaterException, InterruptedException {
        if (unit.to() > arrived.to()) {
            arrived = arrivals.of(unit.to());
        }
        long sentAt = arrived.at().isPresent() ? arrived.at().getAsLong() : wallClock.getAsLong();
        return new Steps(unit, others).plan(sentAt);
    }

    /** Whether it is unknown when the source sent the last planned unit, because it was delayed before it arrived. */
    public boolean isOfUnknownTime() {
        return arrived.at().isEmpty();
    }

    /** Gathers the steps of one unit, effect by effect. */
    private final class Steps implements Effect.Visitor {

        private final Unit unit;
        private final Others others;
        private final List<Plan.Step> steps = new ArrayList<>(1);

        /** Most units have one command, so this is immutable and small until a second one comes. */
        private Map<Integer, List<TargetCommand>> local = Map.of();

        private boolean hasSeveral;

        // Of the command that is being visited.
        private int database;
        private boolean mayExistAlready;

        Steps(Unit unit, Others others) {
            this.unit = unit;
            this.others = others;
        }

        Plan plan(long sentAt) throws RetryLaterException, InterruptedException {
            for (int i = 0; i < unit.count(); i++) {
                database = unit.database(i);
                if (putsLargeValueInPlace(unit.command(i)) || computesFromOwnKeys(unit.command(i))) {
                    visit(new Effect.Unknown(
                            unit.command(i),
                            unit.command(i).name() + " takes its value from a key that is not copied"));
                    continue;
                }
                SelectionDecision.Left left = SelectionDecision.of(unit.command(i), database, selection);
                if (left.refusal() != null) {
                    throw stop(left.refusal(), "");
                }
                if (left.words() != null) {
                    mayExistAlready = left.mayExistAlready();
                    Effect effect = left.readAgain()
                            ? new Effect.Unknown(left.words(), "only one of the command's keys is copied")
                            : fit.of(left.words(), database, sentAt);
                    effect.accept(this);
                }
            }
            endLocal();
            return new Plan(steps.size() == 1 ? List.of(steps.get(0)) : steps);
        }

        /**
         * Whether another copy, whose target is this source, renames a large value into place. It has built the value under an own
         * key, so the target did not get those commands.
         */
        private boolean putsLargeValueInPlace(CommandWords words) {
            return words.count() == 3
                    && words.begins(1, OWN)
                    && words.is(0, "RENAME")
                    && !selection.copies(new DatabaseKey(database, words.view(1)))
                    && selection.copies(new DatabaseKey(database, words.view(2)));
        }

        /**
         * If the source is the target of another copy, that copy puts values from other slots under its own keys, and computes from
         * them. A mapping gives all keys that are left out such names, so this test is skipped with one.
         */
        private boolean computesFromOwnKeys(CommandWords words) {
            if (database != 0 || !unit.isTransaction() || !selection.map().isNone()) {
                return false;
            }
            ReplicatedCommand command = ReplicatedCommand.of(words);
            return command != null
                    && command.span() == CrossSlotRule.COMPUTED
                    && Arrays.stream(command.keys().ifAny(words)).anyMatch(place -> words.begins(place, OWN));
        }

        @Override
        public void visit(Effect.OneSlot one) {
            SlotCommand command = one.command();
            if (claimsDeletedEntries && command.command() == ReplicatedCommand.XCLAIM) {
                add(command, ExpectedReply.SOMETHING);
            } else if (readsClaimedEntries && command.command() == ReplicatedCommand.XCLAIM) {
                add(withoutJustId(command), ExpectedReply.SOMETHING);
            } else {
                add(command, mayExistAlready ? ExpectedReply.ANY : command.reply());
            }
        }

        /** A primary sends RETRYCOUNT with it, so the count of deliveries stays right. */
        private static SlotCommand withoutJustId(SlotCommand claim) {
            CommandWords words = claim.words();
            byte[][] kept = IntStream.range(0, words.count())
                    .filter(word -> word < FIRST_ID_OF_XCLAIM || !words.is(word, "JUSTID"))
                    .mapToObj(words::bytes)
                    .toArray(byte[][]::new);
            return new SlotCommand(claim.command(), CommandWords.of(kept), claim.slot());
        }

        @Override
        public void visit(Effect.Split split) {
            split.commands().forEach(command -> add(command, command.reply()));
        }

        @Override
        public void visit(Effect.SwapDatabases swap) {
            if (selection.own().isNamed() && swap.one() != swap.other()) {
                throw new DivergenceException("the source swapped two databases, and other copies share the target");
            }
            swap(commandsOf(0), swap);
        }

        @Override
        public void visit(Effect.Across across) {
            Effect.Across fitted = across instanceof Effect.Functions functions ? restored(functions) : across;
            endLocal();
            steps.add(new Plan.Step.Crossing(fitted, database));
        }

        @Override
        public void visit(Effect.Nothing nothing) {}

        @Override
        public void visit(Effect.Framing framing) {
            throw new IllegalStateException("Sync cannot apply " + framing);
        }

        @Override
        public void visit(Effect.SlotEvent event) {
            throw new SlotsMovedException("the source moves whole slots at once (offset " + unit.to() + ")");
        }

        @Override
        public void visit(Effect.Unknown unknown) throws RetryLaterException, InterruptedException {
            if (!others.take(database, unknown.words())) {
                throw stop(unknown.reason(), "");
            }
        }

        @Override
        public void visit(Effect.Refused refused) {
            throw stop(refused.reason(), refused.resumable() ? ". The copy then continues from here" : "");
        }

        private void endLocal() {
            if (!local.isEmpty()) {
                steps.add(new Plan.Step.Local(local));
                local = Map.of();
                hasSeveral = false;
            }
        }

        private List<TargetCommand> commandsOf(int slot) {
            if (!hasSeveral) {
                local = new LinkedHashMap<>(local);
                local.replaceAll((same, one) -> new ArrayList<>(one));
                hasSeveral = true;
            }
            return local.computeIfAbsent(slot, first -> new ArrayList<>());
        }

        private OperatorNeededException stop(String reason, String afterwards) {
            return new StreamStopsException(
                    "The copy stops before offset " + unit.to() + " of the source's stream: " + reason + afterwards,
                    unit.to(),
                    reason);
        }

        private void add(SlotCommand command, ExpectedReply expected) {
            if (target.sharded() && database != 0) {
                throw new OperatorNeededException("The source writes to database " + database
                        + ", and a Redis Cluster has database 0 only; copy to a target that is no cluster");
            }
            if (database >= target.databases()) {
                throw new OperatorNeededException("The source writes to database " + database + ", and the target has "
                        + target.databases() + ". Set databases in its configuration to more");
            }
            if (database == 0 && isOwn(command)) {
                return;
            }
            SlotCommand written = command.command() == ReplicatedCommand.RESTORE ? restored(command) : command;
            written = delaysExpiry && !FIELD_EXPIRIES.contains(command.command())
                    ? written.withGrace(ExpiryGrace.GRACE)
                    : written;
            TargetCommand planned = new TargetCommand(database, written.words(), expected);
            if (local.isEmpty()) {
                local = Collections.singletonMap(command.slot(), List.of(planned));
            } else {
                commandsOf(command.slot()).add(planned);
            }
        }
    }

    /** The same RESTORE with a payload that the target accepts. */
    private SlotCommand restored(SlotCommand command) {
        byte[] payload = command.words().bytes(3);
        byte[] key = command.words().bytes(1);
        byte[] form = form(payload, "the key '" + KeyText.brief(key) + "'");
        return form == payload
                ? command
                : new SlotCommand(command.command(), command.words().with(3, form), command.slot());
    }

    private Effect.Functions restored(Effect.Functions functions) {
        return functions.words().is(1, "RESTORE")
                ? new Effect.Functions(
                        functions.words().with(2, form(functions.words().bytes(2), "the function libraries")),
                        functions.mayFail())
                : functions;
    }

    private byte[] form(byte[] payload, String what) {
        try {
            return fit.payload(payload);
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException("The copy stops before a RESTORE of " + what + ": " + e.getMessage(), e);
        }
    }

    /** Whether the command writes the own keys of another copy, whose target is this source. */
    private static boolean isOwn(SlotCommand command) {
        for (int place : command.command().keys().of(command.words())) {
            if (command.words().begins(place, OWN)) {
                return true;
            }
        }
        return false;
    }

    /** Swaps the databases, and moves the copy's own keys back to database 0. */
    private void swap(List<TargetCommand> into, Effect.SwapDatabases swap) {
        into.add(new TargetCommand(0, swap.words(), ExpectedReply.ANY));
        if (swap.one() != swap.other() && (swap.one() == 0 || swap.other() == 0)) {
            int away = Math.max(swap.one(), swap.other());
            Stream.concat(selection.own().unsharded().stream(), fenceKeys.get().stream())
                    .forEach(key ->
                            into.add(new TargetCommand(away, CommandWords.of("MOVE", key, "0"), ExpectedReply.ANY)));
        }
    }
}
