package dev.lockstep.client.internal.path;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.lettuce.FollowingPubSub;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Collects the keyspace notifications of a Redis Cluster for one Pub/Sub connection. Each primary sends only those of its own keys, so
 * this class opens a connection to every other shard. Thread-safe.
 */
final class KeyEvents<K, V> {

    /** Opens a connection that follows the shard's primary. */
    interface Opener<K, V> {
        CompletableFuture<FollowingPubSub<K, V>> open(ShardRoute shard);
    }

    private final FollowingPubSub<K, V> main;
    private final Opener<K, V> opener;

    @GuardedBy("this")
    private final Map<ShardRoute, CompletableFuture<FollowingPubSub<K, V>>> others = new HashMap<>();

    KeyEvents(FollowingPubSub<K, V> main, Opener<K, V> opener) {
        this.main = main;
        this.opener = opener;
    }

    /**
     * Gives every shard the present subscriptions, and disconnects from shards that have left. Completes when all have confirmed.
     *
     * @param own the shard of the main connection
     */
    synchronized CompletableFuture<Void> spread(List<ShardRoute> shards, ShardRoute own) {
        boolean wanted = main.wantsKeyEvents() && main.isOpen();
        others.entrySet().removeIf(other -> {
            boolean over = !wanted
                    || !shards.contains(other.getKey())
                    || other.getKey() == own
                    || other.getValue().isCompletedExceptionally();
            if (over) {
                other.getValue().thenAccept(FollowingPubSub::close);
            }
            return over;
        });
        if (!wanted) {
            return CompletableFuture.completedFuture(null);
        }
        for (ShardRoute shard : shards) {
            if (shard != own) {
                others.computeIfAbsent(shard, opener::open);
            }
        }
        return CompletableFuture.allOf(others.values().stream()
                .map(other -> other.thenCompose(main::hearBy))
                .toArray(CompletableFuture<?>[]::new));
    }
}
