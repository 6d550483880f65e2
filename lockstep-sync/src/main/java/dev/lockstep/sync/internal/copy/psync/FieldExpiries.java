package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.sync.internal.copy.psync.ExpiryTable.NONE;
import static dev.lockstep.sync.internal.copy.psync.ExpiryTable.UNKNOWN;

import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.nio.ByteBuffer;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/**
 * Tracks when hash fields expire in the target, to detect an HINCRBY that counts from zero because its field has expired there only. Other
 * late commands on fields either replace the value, or their reply shows the missing field. Confined to one thread.
 *
 * <p>If the field's time is known, that decides. If not, the field may simply be new, and it becomes suspect only if it is then renewed.
 */
final class FieldExpiries {

    enum Verdict {
        IN_TIME,
        LATE,
        /** The command renews a field that was either new or had expired. */
        UNCERTAIN
    }

    private final SipHash hash;

    /** The times that commands have set. Those inside snapshots and RESTORE payloads are unknown. */
    private final ExpiryTable expiries;

    /** When an HINCRBY of a lagging copy created a field whose time was unknown. */
    private final ExpiryTable createdFields;

    FieldExpiries(SipHash hash, LongSupplier maxBytes) {
        this.hash = hash;
        this.expiries = new ExpiryTable(() -> maxBytes.getAsLong() / 2);
        this.createdFields = new ExpiryTable(() -> maxBytes.getAsLong() / 2);
    }

    /** Times before this one no longer matter, since the source had expired those fields too. */
    void setHorizon(long millis) {
        expiries.setHorizon(millis);
        createdFields.setHorizon(millis);
    }

    Verdict onCommitted(
            ReplicatedCommand type, TargetCommand command, Reply reply, TargetClock clock, boolean isLagging) {
        RespCommand args = command.args();
        switch (type) {
            case HINCRBY -> { // key field increment
                boolean hasCountedFromZero = reply.number(0) == args.number(3);
                if (hasCountedFromZero) {
                    return onCreated(hash(command, /* fieldIndex= */ 2), clock.nowMillis(), isLagging);
                }
            }
            case HPEXPIREAT -> { // key time ... FIELDS count field ...
                int first = firstFieldIndex(args);
                record(command, first, /* step= */ 1, args.number(2));
                boolean mayRenewCreatedField = !createdFields.isComplete()
                        || IntStream.range(first, args.argCount())
                                .anyMatch(i -> createdFields.get(hash(command, i)) > NONE);
                if (mayRenewCreatedField) {
                    return Verdict.UNCERTAIN;
                }
            }
            case HSETEX ->
                CommandExpiry.expireAtMillis(type, args)
                        .ifPresent(millis -> record(command, firstFieldIndex(args), /* step= */ 2, millis));
            case HDEL -> record(command, /* firstIndex= */ 2, /* step= */ 1, NONE);
            default -> {}
        }
        return Verdict.IN_TIME;
    }

    private Verdict onCreated(long fieldHash, long nowMillis, boolean isLagging) {
        long expireAtMillis = expiries.get(fieldHash);
        // A repair reads the whole hash, so a live copy cannot afford one for each new field.
        if (expireAtMillis == UNKNOWN && isLagging) {
            createdFields.put(fieldHash, nowMillis);
        }
        return expireAtMillis > NONE && expireAtMillis <= nowMillis ? Verdict.LATE : Verdict.IN_TIME;
    }

    private void record(TargetCommand command, int firstIndex, int step, long millis) {
        if (millis != NONE || !expiries.isEmpty()) {
            for (int i = firstIndex; i < command.args().argCount(); i += step) {
                expiries.put(hash(command, i), millis);
            }
        }
    }

    /** The index after {@code FIELDS} and their number. */
    static int firstFieldIndex(RespCommand args) {
        int index = 2;
        while (index < args.argCount() && !args.argEquals(index, "FIELDS")) {
            index++;
        }
        return index + 2;
    }

    private long hash(TargetCommand command, int fieldIndex) {
        ByteBuffer key = command.args().view(1);
        hash.reset();
        hash.add(command.database());
        hash.add(key.remaining());
        hash.add(key);
        hash.add(command.args().view(fieldIndex));
        hash.finish();
        return hash.low();
    }
}
