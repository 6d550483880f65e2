package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.topology.Deployment;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoopGroup;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** Writes of every kind to one server, over a link, as many as are asked for. */
final class Load implements AutoCloseable {

    private final EventLoopGroup loops = ServerLinkOpener.loops("load", 1);
    private final ServerLink link;
    private final AtomicReference<String> lost = new AtomicReference<>("");
    private final AtomicReference<String> failure = new AtomicReference<>("");
    private final AtomicInteger unanswered = new AtomicInteger();

    Load(Deployment deployment, LocalServer server) {
        link = new ServerLinkOpener(deployment)
                .open(loops, Received.at(server), "load", reason -> lost.set(reason.toString()))
                .join();
    }

    /** Sends them, and returns without waiting for replies. */
    void send(RespCommand... commands) {
        ByteBuf batch = link.buffer(256);
        for (RespCommand command : commands) {
            command.writeTo(batch);
        }
        unanswered.addAndGet(commands.length);
        link.send(batch, commands.length, reply -> {
            unanswered.decrementAndGet();
            if (reply instanceof Reply.Failure refusal) {
                failure.set(refusal.text());
            }
        });
    }

    /** One of each kind that the stream renders in its own way, all on keys of one slot. */
    void mixed(int number) {
        String n = Integer.toString(number);
        send(
                RespCommand.of("INCR", "{k}counter"),
                RespCommand.of("SET", "{k}s" + number % 50, "v" + n, "EX", "1000"),
                RespCommand.of("RPUSH", "{k}list", n, ""),
                RespCommand.of("LPOP", "{k}list"),
                RespCommand.of("MULTI"),
                RespCommand.of("HSET", "{k}hash", "f" + number % 20, n),
                RespCommand.of("INCR", "{k}counter"),
                RespCommand.of("EXEC"),
                RespCommand.of("ZADD", "{k}zset", n, "m" + number % 30),
                RespCommand.of("SADD", "{k}set", n, "x"),
                RespCommand.of("SPOP", "{k}set"),
                RespCommand.of("XADD", "{k}stream", "MAXLEN", "100", "*", "f", n),
                RespCommand.of(
                        "EVAL", "redis.call('INCR',KEYS[1]); redis.call('DEL',KEYS[2])", "2", "{k}counter", "{k}tmp"),
                RespCommand.of("PEXPIRE", "{k}s" + number % 50, "1"),
                RespCommand.of("GET", "{k}s1"));
    }

    /** How often {@link #mixed} increases the counter. */
    static final int COUNTS = 3;

    /** The answer to one command, after all that was sent before. */
    Reply call(String... words) {
        return link.call(RespCommand.of(words)).join();
    }

    void awaitAnswers() {
        Received.until(
                "answers to all writes",
                () -> unanswered.get() == 0 || !lost.get().isEmpty());
        assertThat(lost.get()).isEmpty();
        assertThat(failure.get()).isEmpty();
    }

    @Override
    public void close() {
        link.close();
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
