package dev.lockstep.spring;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.util.Collection;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.MessageListener;
import org.springframework.data.redis.connection.Subscription;
import org.springframework.data.redis.connection.SubscriptionListener;
import org.springframework.data.redis.connection.util.AbstractSubscription;

/**
 * A subscription that was asked for while there was no primary: it begins when there is one. Thread-safe.
 *
 * <p>It is confirmed at once, since no client can publish without a primary either. Otherwise a listener container, and with it
 * the application, would not start.
 */
final class DeferredSubscription extends AbstractSubscription {

    private static final Logger log = LoggerFactory.getLogger(DeferredSubscription.class);

    private final PrimaryArrival arrival;
    private final Supplier<Subscription> opener;

    private @Nullable Subscription begun;

    /** @param opener opens the real subscription, without channels */
    DeferredSubscription(MessageListener listener, PrimaryArrival arrival, Supplier<Subscription> opener) {
        super(listener);
        this.arrival = arrival;
        this.opener = opener;
    }

    void beginWhenPossible() {
        arrival.whenThere().thenRun(this::begin);
    }

    private synchronized void begin() {
        if (!isAlive()) {
            return;
        }
        try {
            Subscription made = opener.get();
            begun = made;
            Collection<byte[]> channels = getChannels();
            if (!channels.isEmpty()) {
                made.subscribe(channels.toArray(byte[][]::new));
            }
            Collection<byte[]> patterns = getPatterns();
            if (!patterns.isEmpty()) {
                made.pSubscribe(patterns.toArray(byte[][]::new));
            }
        } catch (RedisCommandExecutionException refused) {
            log.error("Messages of {} channels and patterns are not heard: the server refuses them", size(), refused);
        } catch (RedisException gone) {
            end();
            beginWhenPossible();
        }
    }

    private int size() {
        return getChannels().size() + getPatterns().size();
    }

    private void end() {
        Subscription ended = begun;
        begun = null;
        if (ended != null) {
            ended.close();
        }
    }

    @Override
    protected synchronized void doSubscribe(byte[]... channels) {
        if (begun != null) {
            begun.subscribe(channels);
        } else if (getListener() instanceof SubscriptionListener told) {
            for (byte[] channel : channels) {
                told.onChannelSubscribed(channel, size());
            }
        }
    }

    @Override
    protected synchronized void doPsubscribe(byte[]... patterns) {
        if (begun != null) {
            begun.pSubscribe(patterns);
        } else if (getListener() instanceof SubscriptionListener told) {
            for (byte[] pattern : patterns) {
                told.onPatternSubscribed(pattern, size());
            }
        }
    }

    @Override
    protected synchronized void doUnsubscribe(boolean all, byte[]... channels) {
        if (begun != null) {
            begun.unsubscribe(channels);
        }
    }

    @Override
    protected synchronized void doPUnsubscribe(boolean all, byte[]... patterns) {
        if (begun != null) {
            begun.pUnsubscribe(patterns);
        }
    }

    @Override
    protected synchronized void doClose() {
        end();
    }
}
