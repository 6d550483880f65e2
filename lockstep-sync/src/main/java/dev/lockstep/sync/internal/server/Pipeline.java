package dev.lockstep.sync.internal.server;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Commands that go to one node together, and their replies. Serves once. Confined to one thread. */
public final class Pipeline {

    private final ServerLink link;
    private final Replies node;
    private final List<CommandWords> commands = new ArrayList<>();

    /** The event loop fills it before it completes {@link #last}. */
    private final List<Reply> replies = new ArrayList<>();

    private @Nullable CompletableFuture<Reply> last;

    /** @param node of the same link */
    public Pipeline(ServerLink link, Replies node) {
        this.link = link;
        this.node = node;
    }

    /** Returns the place of the command's reply. */
    public int add(CommandWords command) {
        commands.add(command);
        return commands.size() - 1;
    }

    /** Sends the commands, at least one, unless that was done. All but the last go in one write. */
    public void send() {
        if (last != null) {
            return;
        }
        List<CommandWords> first = commands.subList(0, commands.size() - 1);
        if (!first.isEmpty()) {
            ByteBuf out = link.buffer(first.stream()
                    .mapToInt(command -> command.bytes() + 16 * (command.count() + 1))
                    .sum());
            first.forEach(command -> command.writeTo(out));
            link.send(out, first.size(), replies::add);
        }
        // Only a call learns of the loss of the connection.
        last = link.call(commands.get(commands.size() - 1));
    }

    /** Sends the commands if need be, and waits for all replies, which may be refusals. Only a standstill times out. */
    public List<Reply> await() throws RetryLaterException, InterruptedException {
        send();
        Reply end = node.awaitWhileMoving(Objects.requireNonNull(last));
        replies.add(end);
        return replies;
    }
}
