package dev.lockstep.format.internal.file;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.LibraryPayload;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import java.io.IOException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Replays a snapshot in which Valkey has embedded commands between the keys. It returns each item from the first such command on as a
 * command, and then the commands after the snapshot. Confined to one thread.
 */
final class SnapshotReplay implements UnitSource {
    /* The keys in this part become RESTORE commands. They cannot be loaded ahead of the commands, since a key may follow the DEL, FLUSHDB
     * or SWAPDB that its server ran before it. */

    private final RdbSplitter splitter;
    private final long from;
    private final long to;
    private final UnitSource following;

    /** The positions must be those between two items. */
    SnapshotReplay(DataFile file, long from, long to, UnitSource following) {
        this.splitter = RdbSplitter.withCommands(file, /* verifiesChecksum= */ false);
        this.from = from;
        this.to = to;
        this.following = following;
    }

    @Override
    public @Nullable ReplicationUnit next(long waitNanos) throws IOException, InterruptedException {
        while (splitter.position() < from) {
            if (splitter.next() == RdbSplitter.Item.END) {
                return null; // the file has changed since it was verified
            }
        }
        long start = splitter.position();
        if (start >= to) {
            return following.next(waitNanos);
        }
        RespCommand command = toCommand(splitter.next());
        if (splitter.position() == start) {
            return null; // the snapshot has ended early, so the file has changed
        }
        int database = splitter.db();
        // MULTI and EXEC are left out: Valkey, too, applies the commands of such a transaction one by one.
        return command == null || command.argEquals(0, "MULTI") || command.argEquals(0, "EXEC")
                ? ReplicationUnit.empty(start, splitter.position(), database)
                : new ReplicationUnit(
                        start, splitter.position(), new RespCommand[] {command}, new int[] {database}, database, false);
    }

    private @Nullable RespCommand toCommand(RdbSplitter.Item item) throws IOException, InterruptedException {
        try {
            return switch (item) {
                case COMMAND -> RespCommand.of(splitter.command());
                case KEY -> restore();
                case FUNCTION ->
                    RespCommand.of(
                            ascii("FUNCTION"), ascii("LOAD"), ascii("REPLACE"), LibraryPayload.code(splitter.value()));
                case END -> null;
            };
        } catch (RetryLaterException e) {
            throw new AssertionError("Only a write to a server is retried", e);
        }
    }

    private RespCommand restore() throws IOException, InterruptedException, RetryLaterException {
        splitter.requireWholeKey(/* otherAdvice= */ "");
        long expireAtMillis = splitter.expireAtMillis() < 0 ? 0 : Math.max(1, splitter.expireAtMillis());
        ConvertedValue value = splitter.value().conversion(splitter.facts().format(), Set.of());
        return RespCommand.restore(splitter.key().copy(), expireAtMillis, value.bytes());
    }
}
