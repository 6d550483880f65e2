package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.RdbFormat;
import java.util.List;

/**
 * Adapts replicated commands to the target's server version. For example, HSETEX becomes HSET for a target without hash field expiry. A
 * command is refused if the target would lose data that the user has not allowed to be dropped. Confined to one thread.
 *
 * <p>The result is a {@code CommandEffect}, which describes what to send to the target. For most commands that is the standard effect,
 * which {@code EffectDecision} derives from the slots of their keys.
 */
public final class CommandAdapter {
    /* A hash field or set member whose expiry time is dropped is still removed from the target, because the source replicates an HDEL or
     * SREM when it expires. So the loss shows only after the copy has ended. */

    /** The RDB format of the Redis 8.12 previews. */
    private static final RdbFormat FIRST_FORMAT_WITH_BITMAPS = new RdbFormat(16);

    private static final CommandEffect NO_OP = new CommandEffect.NoOp();
    /** A payload without libraries has only its version and its checksum. */
    private static final int EMPTY_FUNCTION_PAYLOAD_BYTES = 10;

    private final TargetCapabilities target;
    private final RdbFormat format;
    private final AllowedLosses losses;

    /** @param format the target's own RDB format */
    public CommandAdapter(TargetCapabilities target, RdbFormat format, AllowedLosses losses) {
        this.target = target;
        this.format = format;
        this.losses = losses;
    }

    public TargetCapabilities capabilities() {
        return target;
    }

    /**
     * Converts a RESTORE payload to the target's RDB format. Returns the same array if no conversion is needed.
     *
     * @throws OperatorNeededException if the payload cannot be converted, or only with a loss that is not allowed
     */
    public byte[] convertPayload(byte[] payload) {
        return losses.convertPayload(payload, format);
    }

    /** Returns what to do at the target for a command that the source ran at the given epoch time. */
    public CommandEffect effectOf(RespCommand args, int database, long executedAtMillis) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        try {
            return command == null
                    ? EffectDecision.of(args, database, target, executedAtMillis)
                    : new Adaptation(command, args, database, executedAtMillis).effect();
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return EffectDecision.malformed(args, e);
        }
    }

    /** The adaptation of one known command. */
    private final class Adaptation {
        private final ReplicatedCommand command;
        private final RespCommand args;
        private final int database;
        private final long executedAtMillis;

        Adaptation(ReplicatedCommand command, RespCommand args, int database, long executedAtMillis) {
            this.command = command;
            this.args = args;
            this.database = database;
            this.executedAtMillis = executedAtMillis;
        }

        CommandEffect effect() {
            return switch (command) {
                case HEXPIRE, HEXPIREAT, HPEXPIRE, HPEXPIREAT, HPERSIST, HGETEX, HSETEX ->
                    target.supports(ReplicatedCommand.HPEXPIREAT) ? unchanged() : withoutFieldExpiry();
                case SADDEX, SPEXPIREAT, SPERSIST -> target.supports(command) ? unchanged() : withoutMemberExpiry();
                case XADD -> xadd();
                case XTRIM -> standardEffect(withoutKeepref(args));
                // XCFGSET only sets limits for IDMP (the deduplication of stream entries), and holds no IDs.
                // Converting a RESTORE payload also drops these limits silently.
                case XCFGSET -> target.supports(command) ? unchanged() : NO_OP;
                case XIDMPRECORD -> target.supports(command) ? unchanged() : ifLossAllowed(Loss.DUPLICATE_IDS, NO_OP);
                // XNACK releases pending stream entries. Copying the key again converts them as a full copy would.
                case XNACK ->
                    target.supports(command) ? unchanged() : ifLossAllowed(Loss.RELEASED_ENTRIES, recopyKey());
                case XSETID, XGROUP_CREATE, XGROUP_SETID ->
                    standardEffect(isTargetBeforeRedis7() ? StreamCommandOptions.withoutCounters(command, args) : args);
                case ARSET, ARMSET, ARINSERT, ARRING, ARDEL, ARDELRANGE, ARSEEK -> refusedIfTypeUnknown("an array");
                case PHSET, PHMSET, PHDEL, PHDELPREFIX, PHPATHDEL -> refusedIfTypeUnknown("a path hash");
                case VADD, VREM, VSETATTR -> refusedIfTypeUnknown("a vector set");
                // Servers do not accept these two from clients. If the target has the native bitmap type, only RESTORE
                // can create it, so the key is copied again. Otherwise a plain string holds the same bits.
                case BITCONVERT -> format.supports(FIRST_FORMAT_WITH_BITMAPS) ? recopyKey() : NO_OP;
                case BITROAROP -> format.supports(FIRST_FORMAT_WITH_BITMAPS) ? recopyKey() : unchanged();
                case BLESS -> target.supports(command) ? unchanged() : skipBless();
                case FUNCTION_LOAD, FUNCTION_RESTORE, FUNCTION_DELETE, FUNCTION_FLUSH ->
                    isTargetBeforeRedis7() ? withoutLibraries() : unchanged();
                default -> unchanged();
            };
        }

        private CommandEffect withoutFieldExpiry() {
            RespCommand canonical = CanonicalForm.of(command, args, database, executedAtMillis);
            if (canonical.argEquals(0, "HSETEX")) {
                return withoutExpiry("HSET", canonical, Loss.FIELD_EXPIRY);
            }
            return canonical.argEquals(0, "HPERSIST") ? NO_OP : ifLossAllowed(Loss.FIELD_EXPIRY, NO_OP);
        }

        private CommandEffect withoutMemberExpiry() {
            if (command == ReplicatedCommand.SADDEX) {
                return withoutExpiry(
                        "SADD", CanonicalForm.of(command, args, database, executedAtMillis), Loss.MEMBER_EXPIRY);
            }
            return command == ReplicatedCommand.SPERSIST ? NO_OP : ifLossAllowed(Loss.MEMBER_EXPIRY, NO_OP);
        }

        /** Rewrites an HSETEX or SADDEX as the command {@code name} (HSET or SADD), dropping the expiry time. */
        private CommandEffect withoutExpiry(String name, RespCommand canonical, Loss loss) {
            boolean hasExpiry = canonical.argEquals(2, "PXAT");
            int elementsStart = ElementCommandNormalizer.indexOfCanonicalList(canonical) + 2; // after keyword and count
            RespCommand older = new CommandBuilder(name)
                    .add(canonical, 1)
                    .addRemaining(canonical, elementsStart)
                    .build();
            // The type decides which reply the target must give. For SADD that is a count above 0, but a SADDEX may
            // have changed only an expiry time. So the type stays SADDEX, which accepts any reply.
            ReplicatedCommand type = command == ReplicatedCommand.SADDEX ? command : ReplicatedCommand.HSET;
            CommandEffect effect = new CommandEffect.SingleSlot(new SlotCommand(type, older, target.slot(older, 1)));
            return hasExpiry ? ifLossAllowed(loss, effect) : effect;
        }

        /**
         * Removes the deduplication option IDMP or IDMPAUTO, which a server accepts with an explicit entry ID only from its primary. The
         * deduplication ID is sent separately with XIDMPRECORD if possible. Otherwise it is dropped with the user's permission, or the key
         * is copied again.
         */
        private CommandEffect xadd() {
            RespCommand xadd = withoutKeepref(args);
            int idmpIndex = StreamCommandOptions.indexOfOption(xadd, "IDMP");
            if (idmpIndex < 0 && StreamCommandOptions.indexOfOption(xadd, "IDMPAUTO") < 0) {
                return standardEffect(xadd);
            }
            CommandEffect entry =
                    standardEffect(StreamCommandOptions.withoutOption(xadd, idmpIndex < 0 ? "IDMPAUTO" : "IDMP"));
            if (!target.supports(ReplicatedCommand.XCFGSET)) {
                return ifLossAllowed(Loss.DUPLICATE_IDS, entry);
            }
            if (idmpIndex >= 0
                    && target.supports(ReplicatedCommand.XIDMPRECORD)
                    && entry instanceof CommandEffect.SingleSlot(SlotCommand add)) {
                RespCommand record = new CommandBuilder("XIDMPRECORD")
                        .add(xadd, 1)
                        .addRange(xadd, idmpIndex + 1, idmpIndex + 3)
                        .add(xadd, StreamCommandOptions.indexOfEntryId(xadd))
                        .build();
                return new CommandEffect.Split(
                        List.of(add, new SlotCommand(ReplicatedCommand.XIDMPRECORD, record, add.slot())));
            }
            // The server computes the ID of IDMPAUTO, so only the key's payload has it.
            return losses.tryAccept(Loss.DUPLICATE_IDS) ? entry : recopyKey();
        }

        /** KEEPREF is the default behaviour of a trim, and Redis before 8.2 does not know the option. */
        private RespCommand withoutKeepref(RespCommand trimming) {
            return StreamCommandOptions.withoutOption(trimming, "KEEPREF");
        }

        private CommandEffect refusedIfTypeUnknown(String type) {
            return target.supports(command)
                    ? unchanged()
                    : CommandEffect.Refused.untilRestart("the source ran " + command.commandName() + " on the "
                            + key() + ", which is " + type + ", but the target does not support that type. Restart"
                            + " with an --exclude pattern that matches the key");
        }

        private CommandEffect skipBless() {
            losses.warn("The source ran BLESS, which protects keys from eviction. The target does not support this"
                    + " command, so it is skipped, and the target may evict those keys");
            return NO_OP;
        }

        /**
         * For a target without functions: refuses a command that adds a library, and skips the others. An empty FUNCTION RESTORE is skipped
         * too, since a shard that imports slots always replicates one.
         */
        private CommandEffect withoutLibraries() {
            boolean adds = command == ReplicatedCommand.FUNCTION_LOAD
                    || (command == ReplicatedCommand.FUNCTION_RESTORE
                            && args.view(2).remaining() > EMPTY_FUNCTION_PAYLOAD_BYTES);
            return adds
                    ? new CommandEffect.Refused(command.commandName()
                            + " adds a function library, but targets older than Redis 7.0 do not support functions. Use a"
                            + " newer target or delete the library")
                    : NO_OP;
        }

        private boolean isTargetBeforeRedis7() {
            return !format.supports(RdbFormat.REDIS_7);
        }

        private CommandEffect ifLossAllowed(Loss loss, CommandEffect lossyEffect) {
            return losses.tryAccept(loss)
                    ? lossyEffect
                    : CommandEffect.Refused.untilRestart(AllowedLosses.refusalMessage(command, key(), loss));
        }

        /** Returns {@code Unknown}, which makes the caller read the whole key again from the source. */
        private CommandEffect recopyKey() {
            return new CommandEffect.Unknown(
                    args,
                    command.commandName() + " cannot be rewritten in a form that the target supports. Use --exclude"
                            + " to skip the key that it writes");
        }

        private CommandEffect unchanged() {
            return standardEffect(args);
        }

        private CommandEffect standardEffect(RespCommand adapted) {
            return EffectDecision.of(adapted, database, target, executedAtMillis);
        }

        private DatabaseKey key() {
            return DatabaseKey.of(database, args.bytes(1));
        }
    }
}
