package dev.lockstep.sync.internal.command;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Fits a command to the release of one target, and refuses it if the target would lose something that the user has not given up.
 * {@link EffectDecision} decides the rest. Confined to one thread.
 */
public final class TargetFit {
    /* A field or member whose time is dropped stays in the target only until the source expires it: the source then replicates an
     * HDEL or SREM. So the loss shows only once the target runs on its own. */

    /** The first form that has the type "bitmap", that of the previews of Redis 8.12. */
    private static final RdbFormat BITMAPS = new RdbFormat(16);

    private static final Effect NOTHING = new Effect.Nothing();
    /** A payload without libraries has only its version and its checksum. */
    private static final int NO_LIBRARIES = 10;

    private final TargetShape target;
    private final RdbFormat format;
    private final AllowedLosses losses;

    /** @param format the target's own RDB format */
    public TargetFit(TargetShape target, RdbFormat format, AllowedLosses losses) {
        this.target = target;
        this.format = format;
        this.losses = losses;
    }

    public TargetShape shape() {
        return target;
    }

    /**
     * A payload that the target accepts; the same array if it accepts this one.
     *
     * @throws OperatorNeededException if there is none, or it would lose what is not allowed
     */
    public byte[] payload(byte[] payload) {
        return losses.payload(payload, format);
    }

    /** As {@link EffectDecision#of}. */
    public Effect of(CommandWords words, int database, long now) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        try {
            Effect fitted = command == null ? null : new Fitting(command, words, database, now).effect();
            return fitted != null ? fitted : EffectDecision.of(words, database, target, now);
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return EffectDecision.malformed(words, e);
        }
    }

    /** The decision on one command. Its methods return null if the command needs no fitting. */
    private final class Fitting {
        private final ReplicatedCommand command;
        private final CommandWords words;
        private final int database;
        private final long now;

        Fitting(ReplicatedCommand command, CommandWords words, int database, long now) {
            this.command = command;
            this.words = words;
            this.database = database;
            this.now = now;
        }

        @Nullable
        Effect effect() {
            return switch (command) {
                case HEXPIRE, HEXPIREAT, HPEXPIRE, HPEXPIREAT, HPERSIST, HGETEX, HSETEX ->
                    target.knows(ReplicatedCommand.HPEXPIREAT) ? null : withoutFieldTimes();
                case SADDEX, SPEXPIREAT, SPERSIST -> target.knows(command) ? null : withoutMemberTimes();
                case XADD -> xadd();
                case XTRIM -> decided(withoutKeepref(words));
                // This only sets limits for IDMP and holds no IDs. A payload drops these limits silently too.
                case XCFGSET -> target.knows(command) ? null : NOTHING;
                case XIDMPRECORD -> target.knows(command) ? null : ifLossAllowed(Loss.DUPLICATE_IDS, NOTHING);
                // The key is copied again, so that its released entries are treated as in a full copy.
                case XNACK -> target.knows(command) ? null : ifLossAllowed(Loss.RELEASED_ENTRIES, readAgain());
                case XSETID, XGROUP_CREATE, XGROUP_SETID ->
                    isBefore7() ? decided(StreamWords.withoutCounters(command, words)) : null;
                case ARSET, ARMSET, ARINSERT, ARRING, ARDEL, ARDELRANGE, ARSEEK -> refusedIfTypeUnknown("an array");
                case PHSET, PHMSET, PHDEL, PHDELPREFIX, PHPATHDEL -> refusedIfTypeUnknown("a path hash");
                case VADD, VREM, VSETATTR -> refusedIfTypeUnknown("a vector set");
                // No client may send these two. Only a payload makes a bitmap; elsewhere a string holds the same bits.
                case BITCONVERT -> format.knows(BITMAPS) ? readAgain() : NOTHING;
                case BITROAROP -> format.knows(BITMAPS) ? readAgain() : null;
                case BLESS -> target.knows(command) ? null : withoutBlessing();
                case FUNCTION_LOAD, FUNCTION_RESTORE, FUNCTION_DELETE, FUNCTION_FLUSH ->
                    isBefore7() ? withoutLibraries() : null;
                default -> null;
            };
        }

        private Effect withoutFieldTimes() {
            CommandWords plain = PlainForm.of(command, words, database, now);
            if (plain.is(0, "HSETEX")) {
                return untimed("HSET", plain, Loss.FIELD_EXPIRY);
            }
            return plain.is(0, "HPERSIST") ? NOTHING : ifLossAllowed(Loss.FIELD_EXPIRY, NOTHING);
        }

        private Effect withoutMemberTimes() {
            if (command == ReplicatedCommand.SADDEX) {
                return untimed("SADD", PlainForm.of(command, words, database, now), Loss.MEMBER_EXPIRY);
            }
            return command == ReplicatedCommand.SPERSIST ? NOTHING : ifLossAllowed(Loss.MEMBER_EXPIRY, NOTHING);
        }

        /** The elements of an HSETEX or SADDEX, without their time. */
        private Effect untimed(String name, CommandWords plain, Loss loss) {
            boolean timed = plain.is(2, "PXAT");
            int elements = timed ? 6 : plain.is(2, "KEEPTTL") ? 5 : 4;
            CommandWords older =
                    new CommandBuilder(name).add(plain, 1).rest(plain, elements).words();
            // SADDEX keeps its ExpectedReply, unlike SADD, since the source may have changed only the time.
            Effect effect = new Effect.OneSlot(new SlotCommand(
                    command == ReplicatedCommand.SADDEX ? command : ReplicatedCommand.HSET,
                    older,
                    target.slot(older, 1)));
            return timed ? ifLossAllowed(loss, effect) : effect;
        }

        /** A server accepts IDMP beside an entry's id only from its primary. So the option never goes to the target. */
        private Effect xadd() {
            CommandWords xadd = withoutKeepref(words);
            int named = StreamWords.option(xadd, "IDMP");
            if (named < 0 && StreamWords.option(xadd, "IDMPAUTO") < 0) {
                return decided(xadd);
            }
            Effect entry = decided(StreamWords.without(xadd, named < 0 ? "IDMPAUTO" : "IDMP"));
            if (!target.knows(ReplicatedCommand.XCFGSET)) {
                return ifLossAllowed(Loss.DUPLICATE_IDS, entry);
            }
            if (named >= 0 && target.knows(ReplicatedCommand.XIDMPRECORD) && entry instanceof Effect.OneSlot one) {
                CommandWords record = new CommandBuilder("XIDMPRECORD")
                        .add(xadd, 1)
                        .part(xadd, named + 1, named + 3)
                        .add(xadd, StreamWords.id(xadd))
                        .words();
                return new Effect.Split(List.of(
                        one.command(),
                        new SlotCommand(
                                ReplicatedCommand.XIDMPRECORD,
                                record,
                                one.command().slot())));
            }
            // The server computes the ID of IDMPAUTO, so only the key's payload has it.
            return losses.accept(Loss.DUPLICATE_IDS) ? entry : readAgain();
        }

        /** KEEPREF says what a trim has always done, and servers before 8.2 do not know the word. */
        private CommandWords withoutKeepref(CommandWords trimming) {
            return StreamWords.without(trimming, "KEEPREF");
        }

        private @Nullable Effect refusedIfTypeUnknown(String type) {
            return target.knows(command)
                    ? null
                    : new Effect.Refused(
                            command.words() + " writes the " + key() + ", " + type
                                    + ", and the target does not have that type. Start again with --exclude and a pattern"
                                    + " for the key",
                            true);
        }

        private Effect withoutBlessing() {
            losses.warn("BLESS was called at the source and is not copied, since the target does not know it. The"
                    + " target may evict keys that the source protects");
            return NOTHING;
        }

        /** A shard that imports slots restores its libraries, even if there are none. */
        private Effect withoutLibraries() {
            boolean adds = command == ReplicatedCommand.FUNCTION_LOAD
                    || (command == ReplicatedCommand.FUNCTION_RESTORE
                            && words.view(2).remaining() > NO_LIBRARIES);
            return adds
                    ? new Effect.Refused(command.words() + " adds a library, and a target before Redis 7.0 has no"
                            + " functions. Start a new full copy to a newer target, or after deleting the library")
                    : NOTHING;
        }

        private boolean isBefore7() {
            return !format.knows(RdbFormat.REDIS_7);
        }

        private Effect ifLossAllowed(Loss loss, Effect rest) {
            return losses.accept(loss) ? rest : new Effect.Refused(AllowedLosses.refusal(command, key(), loss), true);
        }

        private Effect readAgain() {
            return new Effect.Unknown(words, "the target cannot be sent " + command.words());
        }

        private Effect decided(CommandWords fitted) {
            return EffectDecision.of(fitted, database, target, now);
        }

        private DatabaseKey key() {
            return DatabaseKey.of(database, words.bytes(1));
        }
    }
}
