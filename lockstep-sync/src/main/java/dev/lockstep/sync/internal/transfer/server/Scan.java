package dev.lockstep.sync.internal.transfer.server;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One SCAN of one database of one server process. It returns each key that exists throughout at least once. Confined to one thread.
 *
 * <p>Call {@code next}, or send the {@link #command} in another way and pass its reply to {@code advance}.
 */
public final class Scan {

    private static final int PAGE_KEYS = 1_000;

    private final int database;
    private final byte @Nullable [] match;
    private String cursor = ScanPage.START;
    private boolean isDone;

    public Scan(int database) {
        this(database, null);
    }

    /** @param match the pattern of the keys; null for all */
    public Scan(int database, byte @Nullable [] match) {
        this.database = database;
        this.match = match;
    }

    public int database() {
        return database;
    }

    public String cursor() {
        return cursor;
    }

    public boolean isDone() {
        return isDone;
    }

    /** About 1,000 more keys, for a caller that may stop early. */
    public List<byte[]> next(ServerConnection node) throws RetryLaterException, InterruptedException {
        return next(node, PAGE_KEYS);
    }

    /** As {@code next}, for a caller that reads to the end: the higher the latency, the more keys a page has. */
    public List<byte[]> nextLarge(ServerConnection node) throws RetryLaterException, InterruptedException {
        return next(node, node.roundTripTime().scaleBatchSize(PAGE_KEYS));
    }

    public List<byte[]> next(ServerConnection node, int count) throws RetryLaterException, InterruptedException {
        Reply reply = node.callInDatabase(database, List.of(command(count)), _ -> false)
                .getFirst();
        return advance(ScanPage.of(reply, node.node()));
    }

    public RespCommand command(int count) {
        byte[] pageSize = ascii(count);
        return match == null
                ? RespCommand.of(ascii("SCAN"), ascii(cursor), ascii("COUNT"), pageSize)
                : RespCommand.of(ascii("SCAN"), ascii(cursor), ascii("COUNT"), pageSize, ascii("MATCH"), match);
    }

    /** Returns the keys of the page. */
    public List<byte[]> advance(ScanPage page) {
        cursor = page.cursor();
        isDone = page.isLast();
        return page.keys();
    }
}
