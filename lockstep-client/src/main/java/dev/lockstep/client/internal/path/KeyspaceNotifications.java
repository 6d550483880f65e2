package dev.lockstep.client.internal.path;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.lettuce.FollowingPubSub;
import dev.lockstep.client.internal.route.ShardRoute;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Collects the keyspace notifications of a Redis Cluster for one Pub/Sub connection. Each primary sends only those of its own keys, so
 * this class opens a connection to every other shard. Thread-safe.
 */
final class KeyspaceNotifications<K, V> {

    /** Opens a connection that follows the shard's primary. */
    interface Opener<K, V> {
        CompletableFuture<FollowingPubSub<K, V>> open(ShardRoute shard);
    }

    /** The application's connection, whose listeners receive the notifications of all shards. */
    private final FollowingPubSub<K, V> main;

    private final Opener<K, V> opener;

    @GuardedBy("this")
    private final Map<ShardRoute, CompletableFuture<FollowingPubSub<K, V>>> connectionsByShard = new HashMap<>();

    KeyspaceNotifications(FollowingPubSub<K, V> main, Opener<K, V> opener) {
        this.main = main;
        this.opener = opener;
    }

    /**
     * Copies the main connection's keyspace subscriptions to every other shard, and closes connections that are no longer needed. The
     * future completes when all shards have confirmed.
     *
     * @param mainShard the shard of the main connection
     */
    synchronized CompletableFuture<Void> syncSubscriptions(List<ShardRoute> shards, ShardRoute mainShard) {
        boolean wanted = main.wantsKeyEvents() && main.isOpen();
        connectionsByShard.entrySet().removeIf(other -> {
            boolean obsolete = !wanted
                    || !shards.contains(other.getKey())
                    || other.getKey() == mainShard
                    || other.getValue().isCompletedExceptionally();
            if (obsolete) {
                other.getValue().thenAccept(FollowingPubSub::close);
            }
            return obsolete;
        });
        if (!wanted) {
            return CompletableFuture.completedFuture(null);
        }
        for (ShardRoute shard : shards) {
            if (shard != mainShard) {
                connectionsByShard.computeIfAbsent(shard, opener::open);
            }
        }
        // hearBy copies the main connection's subscriptions to the other one, and forwards its messages.
        return CompletableFuture.allOf(connectionsByShard.values().stream()
                .map(other -> other.thenCompose(main::hearBy))
                .toArray(CompletableFuture<?>[]::new));
    }
}
