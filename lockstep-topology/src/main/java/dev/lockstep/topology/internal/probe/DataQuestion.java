package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Asks one primary about its data, together with a poll. The answer so comes from the process that the topology has at its address. */
final class DataQuestion {

    /** One command each, so that no flush falls between the count of the keys and that of the flushes. The cheapest comes first. */
    private static final List<List<String>> FORMS = List.of(
            List.of("INFO", "server", "memory", "persistence", "stats", "replication", "commandstats", "keyspace"),
            List.of("INFO", "all"),
            List.of("INFO"));

    private static final Pattern TAKES_SECTIONS = Pattern.compile("valkey .*|redis ([7-9]|\\d\\d)\\..*");

    /** Polls do not come exactly on time, and a question that missed one would wait for the next. */
    private static final long EARLY = Duration.ofMillis(200).toNanos();

    private final NodeAddress address;
    private final DataListener listener;
    private int form;
    private @Nullable Long askedAt;

    DataQuestion(NodeAddress address, DataListener listener) {
        this.address = address;
        this.listener = listener;
    }

    /** The node may be another one now, or have other data. */
    void beginAnew() {
        form = 0;
        askedAt = null;
    }

    boolean isFirst() {
        return askedAt == null;
    }

    /** The answer, or null if no question is due. It never fails, since the poll does not depend on it. */
    CompletableFuture<@Nullable String> ask(
            RedisAsyncCommands<String, String> commands, @Nullable String version, long now) {
        if (askedAt != null && now - askedAt < listener.interval().toNanos() - EARLY) {
            return CompletableFuture.completedFuture(null);
        }
        askedAt = now;
        if (form == 0 && !TAKES_SECTIONS.matcher(String.valueOf(version)).matches()) {
            form = 1;
        }
        return AdminConnection.text(commands, FORMS.get(form).toArray(String[]::new))
                .handle((text, failure) -> text != null ? text : ErrorReplies.of(failure) != null ? "" : null);
    }

    void answered(String info) {
        if (info.lastIndexOf("# Keyspace") < 0 && form + 1 < FORMS.size()) {
            form++;
            askedAt = null;
        } else {
            listener.answered(address, info);
        }
    }
}
