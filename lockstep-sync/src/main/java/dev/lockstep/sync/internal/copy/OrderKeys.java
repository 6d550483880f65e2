package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads and writes an order and its report in the target, and follows the target's failovers. Confined to one thread. */
final class OrderKeys implements AutoCloseable {
    /* Both keys expire unless their writers renew them. So each side notices that the other has died, and nothing is left behind. */

    private static final Duration ORDER_LIFE = Duration.ofSeconds(5);
    private static final Duration REPORT_LIFE = Duration.ofSeconds(15);
    /** Long enough for a sender that was cut off from the target to learn the end. */
    private static final Duration FINAL_REPORT_LIFE = Duration.ofMinutes(2);

    /** @param age how long ago the report was written */
    record Received(OrderReport report, Duration age) {}

    private final ServerAccess target;
    private final String orderKey;
    private final String reportKey;
    private @Nullable ServerConnection connected;

    /** @param member the member that receives the orders */
    OrderKeys(ServerAccess target, OwnKeys own, Member member) {
        this.target = target;
        this.orderKey = own.order(member);
        this.reportKey = own.report(member);
    }

    /** The connection to the primary that has the keys. After an exception, call {@link #close} to get a new one. */
    ServerConnection node() throws RetryLaterException, InterruptedException {
        Node primary = ShardNodes.primary(target.shards().get(0));
        ServerConnection node = connected;
        if (node == null || node.isLost() || !node.node().equals(primary.address())) {
            close();
            node = target.connect(primary, "lockstep-order", target.deployment().timeout());
            connected = node;
        }
        return node;
    }

    /** Null if there is none. */
    @Nullable
    Order order() throws RetryLaterException, InterruptedException {
        String text = node().ask("GET", orderKey).string();
        return text == null ? null : parse(orderKey, text, Order::of);
    }

    /** Places an order, or renews it. Returns false if another one is there. */
    boolean place(Order order) throws RetryLaterException, InterruptedException {
        Order there = order();
        if (there != null && !there.id().equals(order.id()) && !there.isCalledOff()) {
            return false;
        }
        String life = Long.toString(ORDER_LIFE.toMillis());
        return node().ask("SET", orderKey, text(order.toFields()), "PX", life, there == null ? "NX" : "XX")
                        instanceof Reply.Status
                || place(order);
    }

    void write(OrderReport report) throws RetryLaterException, InterruptedException {
        node().ask(
                        "SET",
                        reportKey,
                        text(report.toFields()),
                        "PX",
                        Long.toString(lifeOf(report).toMillis()));
    }

    /** Null if there is no report on this order. */
    @Nullable
    Received reportOn(String id) throws RetryLaterException, InterruptedException {
        List<Reply> replies = node().askIn(
                        0,
                        List.of(CommandWords.of("GET", reportKey), CommandWords.of("PTTL", reportKey)),
                        error -> false);
        String text = replies.get(0).string();
        OrderReport report = text == null ? null : parse(reportKey, text, OrderReport::of);
        return report == null || !report.id().equals(id)
                ? null
                : new Received(report, lifeOf(report).minusMillis(replies.get(1).number(0)));
    }

    private static Duration lifeOf(OrderReport report) {
        return report.isFinal() ? FINAL_REPORT_LIFE : REPORT_LIFE;
    }

    void removeBoth() throws RetryLaterException, InterruptedException {
        node().ask("DEL", orderKey, reportKey);
    }

    private static String text(Properties fields) {
        StringWriter text = new StringWriter();
        try {
            fields.store(text, null);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString();
    }

    private static <T> T parse(String key, String text, Function<Properties, T> read) {
        try {
            Properties fields = new Properties();
            fields.load(new StringReader(text));
            return read.apply(fields);
        } catch (IOException | RuntimeException e) {
            throw new OperatorNeededException(
                    "The target's key " + key + " cannot be read. Give the order with the release of Lockstep that"
                            + " makes the copy; if you did, delete that key",
                    e);
        }
    }

    @Override
    public void close() {
        if (connected != null) {
            connected.close();
            connected = null;
        }
    }
}
