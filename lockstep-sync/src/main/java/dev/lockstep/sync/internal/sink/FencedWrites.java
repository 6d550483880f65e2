package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerLink;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.CompositeByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes a server execute the writes of one connection only while a key, the connection's permit, exists. The senders see the replies
 * that they would get without it. Confined to the connection's event loop.
 */
final class FencedWrites implements ServerLink.Envelope {

    /* Each write goes in a transaction, and each transaction follows a check of the permit. WATCH alone would not do: it notices a
     * removal only from the time when the server reads it, and a late pipeline is read after the removal. So the check changes the
     * permit if it is missing, which aborts the transaction, and removes it again. It does not change a permit that exists.
     *
     * It works on the encoded requests, so that no writer can forget it. */

    private static final CommandWords MULTI = CommandWords.of("MULTI");
    private static final CommandWords EXEC = CommandWords.of("EXEC");

    /** These change nothing, and are frequent or unfit for a transaction. Any other command counts as a write. */
    private static final Set<String> NO_WRITES = Set.of(
            "PING INFO SELECT WAIT CLIENT CONFIG CLUSTER COMMAND SCAN TIME HGET PTTL PEXPIRETIME".split(" ", -1));

    /** A longer piece of a request is passed on without a copy. */
    private static final int COPIED_BYTES = 64 << 10;

    /** What a reply answers. */
    private enum Answer {
        /** A request of the sender. */
        SENDER,
        /** A command of the check, or an added MULTI. */
        CHECK,
        /** The command of the check that adds a missing permit. */
        PERMIT,
        /** A write in an added transaction. */
        QUEUED,
        ADDED_EXEC,
        SENDERS_EXEC,
        /** The EXEC of a sender that watches keys itself, and so expects an abort. */
        WATCHED_EXEC
    }

    private final List<CommandWords> check;
    private final Consumer<String> close;
    private final ArrayDeque<Answer> answers = new ArrayDeque<>();

    // Where the requests stand.
    private long wordsLeft;
    private long bytesLeft;
    private Answer current = Answer.SENDER;
    private String database = "0";
    private boolean senderWatches;
    private boolean isInTransaction;

    // Where the replies stand.
    private Reply.@Nullable Failure failedCheck;
    private @Nullable Reply notQueued;
    private boolean closed;

    /** @param close closes the connection, for a reason */
    FencedWrites(String permit, Consumer<String> close) {
        this.check = check(permit);
        this.close = close;
    }

    /** The commands after which a transaction is executed only if the permit exists, in database 0. */
    static List<CommandWords> check(String permit) {
        return List.of(
                CommandWords.of("WATCH", permit),
                CommandWords.of("ZADD", permit, "NX", "0", "permit"),
                CommandWords.of("ZREMRANGEBYSCORE", permit, "0", "0"));
    }

    /** The command that creates a permit. */
    static CommandWords grant(String permit) {
        return CommandWords.of("ZADD", permit, "1", "permit");
    }

    @Override
    public Wrapped wrap(ByteBuf requests, Consumer<Reply> receiver) {
        int before = answers.size();
        CompositeByteBuf all = requests.alloc().compositeDirectBuffer(Integer.MAX_VALUE);
        ByteBuf out = requests.alloc().directBuffer();
        while (requests.isReadable()) {
            int from = requests.readerIndex();
            if (isBetweenCommands()) {
                wordsLeft = header(requests);
                begin(requests.duplicate(), out);
            }
            skipWords(requests);
            int length = requests.readerIndex() - from;
            if (length <= COPIED_BYTES) {
                out.writeBytes(requests, from, length);
            } else {
                all.addComponents(true, out, requests.retainedSlice(from, length));
                out = requests.alloc().directBuffer();
            }
            if (isBetweenCommands()) {
                answers.add(current);
                if (current == Answer.QUEUED) {
                    add(out, EXEC, Answer.ADDED_EXEC);
                }
            }
        }
        requests.release();
        return new Wrapped(all.addComponent(true, out), answers.size() - before, reply -> receive(reply, receiver));
    }

    private boolean isBetweenCommands() {
        return wordsLeft == 0 && bytesLeft == 0;
    }

    /** Writes what must precede the command that has these words. */
    private void begin(ByteBuf words, ByteBuf out) {
        String name = word(words).toUpperCase(Locale.ROOT);
        current = Answer.SENDER;
        switch (name) {
            case "SELECT" -> database = word(words);
            case "WATCH" -> senderWatches = true;
            case "UNWATCH" -> senderWatches = false;
            case "MULTI" -> {
                addCheck(out);
                isInTransaction = true;
            }
            case "EXEC", "DISCARD" -> {
                current = senderWatches ? Answer.WATCHED_EXEC : Answer.SENDERS_EXEC;
                isInTransaction = false;
                senderWatches = false;
            }
            default -> {
                // Between its WATCH and its MULTI a sender only reads, and an added EXEC would end its watch.
                if (!isInTransaction && !senderWatches && !NO_WRITES.contains(name)) {
                    addCheck(out);
                    add(out, MULTI, Answer.CHECK);
                    current = Answer.QUEUED;
                }
            }
        }
    }

    private void addCheck(ByteBuf out) {
        boolean isElsewhere = !database.equals("0");
        if (isElsewhere) {
            add(out, CommandWords.select(0), Answer.CHECK);
        }
        add(out, check.get(0), Answer.CHECK);
        add(out, check.get(1), Answer.PERMIT);
        add(out, check.get(2), Answer.CHECK);
        if (isElsewhere) {
            add(out, CommandWords.of("SELECT", database), Answer.CHECK);
        }
    }

    private void add(ByteBuf out, CommandWords command, Answer answer) {
        command.writeTo(out);
        answers.add(answer);
    }

    /** Goes to the end of the command, or of the buffer: a large value comes in several. */
    private void skipWords(ByteBuf in) {
        while (in.isReadable() && !isBetweenCommands()) {
            if (bytesLeft == 0) {
                bytesLeft = header(in) + 2;
                wordsLeft--;
            }
            int here = (int) Math.min(bytesLeft, in.readableBytes());
            in.skipBytes(here);
            bytesLeft -= here;
        }
    }

    /** Reads a line such as {@code $3}, which no sender divides between buffers. */
    private static long header(ByteBuf in) {
        in.skipBytes(1);
        long number = 0;
        for (byte digit = in.readByte(); digit != '\r'; digit = in.readByte()) {
            number = 10 * number + digit - '0';
        }
        in.skipBytes(1);
        return number;
    }

    private static String word(ByteBuf in) {
        String word =
                in.readCharSequence((int) header(in), StandardCharsets.US_ASCII).toString();
        in.skipBytes(2);
        return word;
    }

    private void receive(Reply reply, Consumer<Reply> receiver) {
        Answer answer = answers.remove();
        if (closed) {
            return;
        }
        switch (answer) {
            case SENDER -> receiver.accept(reply);
            case CHECK, PERMIT -> {
                if (reply instanceof Reply.Failure failure && failedCheck == null) {
                    failedCheck = failure;
                } else if (answer == Answer.PERMIT && reply.number(0) > 0) {
                    closeWithoutPermit();
                }
            }
            case QUEUED -> notQueued = reply.equals(Reply.Status.QUEUED) ? null : reply;
            case ADDED_EXEC, SENDERS_EXEC -> {
                Reply instead = notQueued;
                notQueued = null;
                if (instead != null) {
                    end(instead, receiver);
                } else if (reply instanceof Reply.Nil) {
                    closeWithoutPermit();
                } else {
                    end(
                            answer == Answer.ADDED_EXEC && reply instanceof Reply.Many ? reply.element(0) : reply,
                            receiver);
                }
            }
            case WATCHED_EXEC -> end(reply, receiver);
        }
    }

    /** A server that refuses the check mostly refuses the write too, and the sender knows best what that refusal means. */
    private void end(Reply result, Consumer<Reply> receiver) {
        Reply.Failure failure = failedCheck;
        failedCheck = null;
        receiver.accept(result);
        if (failure != null && !(result instanceof Reply.Failure)) {
            close("it refused the check that fences each write: " + failure.text());
        }
    }

    private void closeWithoutPermit() {
        close("it has no permit to write any more; another process has taken over, or the target was emptied");
    }

    private void close(String why) {
        closed = true;
        close.accept(why);
    }
}
