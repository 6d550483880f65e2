package dev.lockstep.spring.internal.connection;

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
 * A pub/sub subscription that was requested while Redis was down. It subscribes on the server as soon as a primary is available.
 * Thread-safe.
 *
 * <p>The listener gets its confirmation at once; otherwise a listener container, and with it the application, would not start. This is
 * acceptable because no client can publish without a primary either.
 */
final class DeferredSubscription extends AbstractSubscription {

    private static final Logger log = LoggerFactory.getLogger(DeferredSubscription.class);

    private final PrimaryAwaiter primaryAwaiter;
    private final Supplier<Subscription> opener;

    private @Nullable Subscription delegate;

    /** @param opener opens the real subscription, without channels */
    DeferredSubscription(MessageListener listener, PrimaryAwaiter primaryAwaiter, Supplier<Subscription> opener) {
        super(listener);
        this.primaryAwaiter = primaryAwaiter;
        this.opener = opener;
    }

    void subscribeWhenAvailable() {
        primaryAwaiter.whenAvailable().thenRun(this::subscribeNow);
    }

    private synchronized void subscribeNow() {
        if (!isAlive()) {
            return;
        }
        try {
            Subscription opened = opener.get();
            delegate = opened;
            Collection<byte[]> channels = getChannels();
            if (!channels.isEmpty()) {
                opened.subscribe(channels.toArray(byte[][]::new));
            }
            Collection<byte[]> patterns = getPatterns();
            if (!patterns.isEmpty()) {
                opened.pSubscribe(patterns.toArray(byte[][]::new));
            }
        } catch (RedisCommandExecutionException refused) {
            log.error(
                    "Redis rejected the Pub/Sub subscription, so no messages will be received on its channels and"
                            + " patterns ({} in total). If the error is NOPERM, grant the Redis user access to"
                            + " those channels",
                    subscriptionCount(),
                    refused);
        } catch (RedisException unavailable) {
            closeDelegate();
            subscribeWhenAvailable();
        }
    }

    private int subscriptionCount() {
        return getChannels().size() + getPatterns().size();
    }

    private void closeDelegate() {
        Subscription toClose = delegate;
        delegate = null;
        if (toClose != null) {
            toClose.close();
        }
    }

    @Override
    protected synchronized void doSubscribe(byte[]... channels) {
        if (delegate != null) {
            delegate.subscribe(channels);
        } else if (getListener() instanceof SubscriptionListener subscriptionListener) {
            for (byte[] channel : channels) {
                subscriptionListener.onChannelSubscribed(channel, subscriptionCount());
            }
        }
    }

    @Override
    protected synchronized void doPsubscribe(byte[]... patterns) {
        if (delegate != null) {
            delegate.pSubscribe(patterns);
        } else if (getListener() instanceof SubscriptionListener subscriptionListener) {
            for (byte[] pattern : patterns) {
                subscriptionListener.onPatternSubscribed(pattern, subscriptionCount());
            }
        }
    }

    @Override
    protected synchronized void doUnsubscribe(boolean all, byte[]... channels) {
        if (delegate != null) {
            delegate.unsubscribe(channels);
        }
    }

    @Override
    protected synchronized void doPUnsubscribe(boolean all, byte[]... patterns) {
        if (delegate != null) {
            delegate.pUnsubscribe(patterns);
        }
    }

    @Override
    protected synchronized void doClose() {
        closeDelegate();
    }
}
