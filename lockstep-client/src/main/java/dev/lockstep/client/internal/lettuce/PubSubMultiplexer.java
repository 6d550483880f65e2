package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.pubsub.RedisPubSubListener;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/** Passes the messages of several connections to several listeners, one message at a time. Thread-safe. */
final class PubSubMultiplexer<K, V> implements RedisPubSubListener<K, V> {

    private final List<RedisPubSubListener<K, V>> listeners = new CopyOnWriteArrayList<>();

    void add(RedisPubSubListener<K, V> listener) {
        listeners.add(listener);
    }

    void remove(RedisPubSubListener<K, V> listener) {
        listeners.remove(listener);
    }

    boolean isEmpty() {
        return listeners.isEmpty();
    }

    private synchronized void notifyListeners(Consumer<RedisPubSubListener<K, V>> event) {
        listeners.forEach(event);
    }

    @Override
    public void message(K channel, V message) {
        notifyListeners(listener -> listener.message(channel, message));
    }

    @Override
    public void message(K pattern, K channel, V message) {
        notifyListeners(listener -> listener.message(pattern, channel, message));
    }

    @Override
    public void smessage(K shardChannel, V message) {
        notifyListeners(listener -> listener.smessage(shardChannel, message));
    }

    @Override
    public void subscribed(K channel, long count) {
        notifyListeners(listener -> listener.subscribed(channel, count));
    }

    @Override
    public void psubscribed(K pattern, long count) {
        notifyListeners(listener -> listener.psubscribed(pattern, count));
    }

    @Override
    public void ssubscribed(K shardChannel, long count) {
        notifyListeners(listener -> listener.ssubscribed(shardChannel, count));
    }

    @Override
    public void unsubscribed(K channel, long count) {
        notifyListeners(listener -> listener.unsubscribed(channel, count));
    }

    @Override
    public void punsubscribed(K pattern, long count) {
        notifyListeners(listener -> listener.punsubscribed(pattern, count));
    }

    @Override
    public void sunsubscribed(K shardChannel, long count) {
        notifyListeners(listener -> listener.sunsubscribed(shardChannel, count));
    }
}
