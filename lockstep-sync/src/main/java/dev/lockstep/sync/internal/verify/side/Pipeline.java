package dev.lockstep.sync.internal.verify.side;

import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends a list of read commands to one server at a pace that leaves it time for other clients. The commands are split into pages, each with
 * about 256 KiB of expected replies. Not thread-safe.
 */
public final class Pipeline {
    /* A server runs all commands buffered on a connection before it serves other clients. So the next page is sent when the previous page
     * is answered, or a few milliseconds after it was sent, whichever comes first. */

    private final ReadConnection node;
    private final List<List<ReadCommand>> pages = new ArrayList<>();
    private final List<ReadConnection.PendingBatch> sent = new ArrayList<>();
    private @Nullable RedisException failure;

    public Pipeline(ReadConnection node, List<ReadCommand> commands) {
        this.node = node;
        int from = 0;
        long bytes = 0;
        for (int i = 0; i < commands.size(); i++) {
            bytes += commands.get(i).expectedBytes();
            if (bytes >= ContentSize.PAGE_BYTES || i + 1 == commands.size()) {
                pages.add(commands.subList(from, i + 1));
                from = i + 1;
                bytes = 0;
            }
        }
    }

    /** Runs the pipelines side by side, until each is answered or has failed. */
    public static void runAll(Collection<Pipeline> pipelines) throws InterruptedException {
        List<Pipeline> sending = new ArrayList<>(pipelines);
        while (!sending.isEmpty()) {
            for (Pipeline pipeline : sending) {
                pipeline.sendPage();
            }
            sending.removeIf(pipeline -> !pipeline.hasMoreToSend());
            for (Pipeline pipeline : sending) {
                pipeline.sent.getLast().awaitAtMost(ReadAhead.PAGE_MILLIS);
            }
        }
        for (Pipeline pipeline : pipelines) {
            for (int page = 0; page < pipeline.sent.size(); page++) {
                pipeline.await(page);
            }
        }
    }

    private boolean hasMoreToSend() {
        return failure == null && sent.size() < pages.size();
    }

    private void sendPage() throws InterruptedException {
        int maxUnansweredPages = ReadAhead.pagesPerRoundTrip(node.roundTripTime());
        int pageToAwait = sent.size() - 1 - maxUnansweredPages;
        if (pageToAwait >= 0) { // a slow server must not get ever more pages
            await(pageToAwait);
        }
        if (hasMoreToSend()) {
            try {
                sent.add(node.send(pages.get(sent.size())));
            } catch (RedisException e) {
                failure = e;
            }
        }
    }

    private void await(int page) throws InterruptedException {
        try {
            if (failure == null) {
                sent.get(page).await();
            }
        } catch (RedisException e) {
            failure = e;
        }
    }

    /** Why some command was not answered; null if all were. */
    public @Nullable RedisException failure() {
        return failure;
    }
}
