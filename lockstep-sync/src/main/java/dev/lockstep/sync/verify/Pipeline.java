package dev.lockstep.sync.verify;

import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends commands to one server in pages (groups with about 256 KiB of expected replies), without waiting for each reply. Not thread-safe.
 */
final class Pipeline {
    /* A server runs all commands that it finds on a connection before it turns to other clients. So a page follows the one before only
     * when that is answered, or has had its time. If the server falls behind, the number of unanswered pages is limited too. */

    private final ReadConnection node;
    private final List<List<ReadCommand>> pages = new ArrayList<>();
    private final List<ReadConnection.PendingBatch> sent = new ArrayList<>();
    private @Nullable RedisException failure;

    Pipeline(ReadConnection node, List<ReadCommand> commands) {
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
    static void runAll(Collection<Pipeline> pipelines) throws InterruptedException {
        List<Pipeline> sending = new ArrayList<>(pipelines);
        while (!sending.isEmpty()) {
            for (Pipeline pipeline : sending) {
                pipeline.sendPage();
            }
            sending.removeIf(pipeline -> !pipeline.hasMoreToSend());
            for (Pipeline pipeline : sending) {
                pipeline.sent.get(pipeline.sent.size() - 1).awaitAtMost(ReadAhead.PAGE_MILLIS);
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
        int pageToAwait = sent.size() - 1 - ReadAhead.pages(node.roundTripTime());
        if (pageToAwait >= 0) {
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
    @Nullable
    RedisException failure() {
        return failure;
    }
}
