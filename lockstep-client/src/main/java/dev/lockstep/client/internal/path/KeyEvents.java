package dev.lockstep.client.internal.path;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.lettuce.FollowingPubSub;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * The events of keys that one connection for messages wants from a Redis Cluster: each primary tells only of its own, so there
 * is another connection to each other shard. Thread-safe.
 */
final class KeyEvents<K, V> {

    /** Opens a connection to the primary of a shard, which it follows from then on. */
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
     * Hears from all shards what is wanted now, and no more from those that are gone. Done when all have heard of it.
     *
     * @param own the shard that the connection itself is at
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
