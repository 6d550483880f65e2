package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.cache.common.CallPath;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Coalesces concurrent loads of a cache key, across threads and processes.
 *
 * <p>The first caller loads. The other threads of this process wait for its result. If it fails, they all load at once, since
 * failing one by one would multiply the wait. Between processes, a lock key in Redis ({@link LoadClaims}) decides.
 *
 * <p>Waiting can deadlock: a loader may hand a nested call for the same key to another thread, and wait for it. Such a call is recognized
 * only by its different stack, or {@link CallPath}. So the first caller on each other path waits just briefly, and then loads for all
 * callers on its path. A slow load is thus repeated once per path, however many callers there are.
 *
 * <p>A write of the key in this process <em>supersedes</em> a running load, whose value must then not stay in Redis. Thread-safe.
 */
public final class SharedLoads {

    private final ConcurrentMap<ByteBuffer, LoadTicket> inFlightByKey = new ConcurrentHashMap<>();
    private final LoadClaims claims;
    private final Duration maxWait;

    public SharedLoads(LoadClaims claims) {
        this(claims, Duration.ofMinutes(1));
    }

    /** @param maxWait how long after its start a load is waited for, since it may never end */
    SharedLoads(LoadClaims claims, Duration maxWait) {
        this.claims = claims;
        this.maxWait = maxWait;
    }

    /** Either the value that another caller has loaded, or the duty to load it and then call {@link #complete}. */
    final class LoadTicket {

        private final ByteBuffer key;
        private final byte[] keyBytes;
        private final int callPath;
        /** The first waiting caller of each other call path. */
        private final Map<Integer, LoadTicket> firstWaiterByPath = new ConcurrentHashMap<>();

        private final CompletableFuture<byte @Nullable []> result = new CompletableFuture<>();
        /** What the other callers wait for: the result, or null once this load is <em>overdue</em> (too slow, or cancelled). */
        private final CompletableFuture<byte @Nullable []> resultOrTimeout = result.copy();

        private byte @Nullable [] sharedValue;
        private volatile LoadClaims.@Nullable Claim claim;
        private volatile boolean superseded;
        private volatile @Nullable Thread loaderThread;
        /** The overdue load that this one has replaced. It may still store its value, so it must learn of changes to the key. */
        private volatile @Nullable LoadTicket replaced;

        private LoadTicket(byte[] keyBytes, int callPath) {
            this.callPath = callPath;
            this.key = ByteBuffer.wrap(keyBytes);
            this.keyBytes = keyBytes;
        }

        /** Runs the loader, during which {@link #isLoadingOnCurrentThread} is true. */
        <T extends @Nullable Object> T runLoader(Supplier<T> loader) {
            loaderThread = Thread.currentThread();
            try {
                return loader.get();
            } finally {
                loaderThread = null;
            }
        }

        /** The value that another caller has loaded; null if the caller has to load. */
        byte @Nullable [] sharedValue() {
            return sharedValue;
        }

        /**
         * Whether this process has changed the key since the load began, so that the loaded value may be stale. The caller must check again
         * after storing the value. A change after that check is safe, since it reaches Redis after the value.
         */
        boolean isSuperseded() {
            return superseded;
        }

        /**
         * Lets the waiting callers continue. Only the first call counts.
         *
         * @param value what was loaded; null if that has failed
         */
        void complete(byte @Nullable [] value) {
            if (inFlightByKey.remove(key, this)) {
                SharedLoads.supersede(replaced); // writes can no longer find the overdue loads through this ticket
            }
            if (result.complete(value)) {
                releaseClaim(LoadClaims.Claim::release);
            }
        }

        /** Stops other callers from waiting for this load, which may still store its value. */
        void releaseWaiters() {
            if (resultOrTimeout.complete(null)) {
                releaseClaim(LoadClaims.Claim::releaseIfStillHeld);
            }
        }

        /** Lets other processes load the key. */
        private void releaseClaim(Consumer<LoadClaims.Claim> release) {
            LoadClaims.Claim held = claim;
            if (held != null) {
                release.accept(held);
            }
        }

        /** Enlists a waiting caller, and returns the value that it gets; null if it has to load. */
        private CompletableFuture<byte @Nullable []> addWaiter(LoadTicket waiter) {
            if (waiter.callPath == callPath) {
                return resultOrTimeout;
            }
            LoadTicket first = firstWaiterByPath.putIfAbsent(waiter.callPath, waiter);
            if (first != null) {
                return resultOrTimeout.applyToEither(first.resultOrTimeout, value -> value);
            }
            long briefWaitMillis = CallPath.MAX_WAIT_FOR_OTHER.toMillis();
            return resultOrTimeout.copy().completeOnTimeout(null, briefWaitMillis, TimeUnit.MILLISECONDS);
        }

        private LoadTicket completeWithExisting(byte[] value) {
            sharedValue = value;
            complete(value);
            return this;
        }
    }

    /**
     * Completes when the caller must load the key, or another caller has loaded it.
     *
     * @param callPath the caller's {@link CallPath#id}
     * @param isValue whether bytes found at the key count as its value
     * @param localOnly whether to skip the coordination with other processes
     */
    CompletableFuture<LoadTicket> acquire(byte[] key, int callPath, Predicate<byte[]> isValue, boolean localOnly) {
        LoadTicket ticket = new LoadTicket(key, callPath);
        LoadTicket other = registerIfAbsent(ticket);
        if (other == null) {
            return localOnly ? CompletableFuture.completedFuture(ticket) : claimAcrossProcesses(ticket, isValue);
        }
        return other.addWaiter(ticket).thenApply(value -> {
            ticket.sharedValue = value;
            // Only the registered load learns of changes to the key, so the others must not store their values.
            if (value == null && registerIfAbsent(ticket) != null) {
                ticket.superseded = true;
            }
            return ticket;
        });
    }

    /** Returns the key's running load. If there is none, or it is overdue, registers the ticket as the running load and returns null. */
    private @Nullable LoadTicket registerIfAbsent(LoadTicket ticket) {
        LoadTicket registered = inFlightByKey.compute(ticket.key, (key, other) -> {
            if (other != null && !other.resultOrTimeout.isDone()) {
                return other;
            }
            ticket.replaced = other;
            return ticket;
        });
        if (!ticket.equals(registered)) {
            return registered;
        }
        ticket.resultOrTimeout.completeOnTimeout(null, maxWait.toMillis(), TimeUnit.MILLISECONDS);
        return null;
    }

    /** Whether this thread is running the key's loader, and so would wait for itself. */
    boolean isLoadingOnCurrentThread(byte[] key) {
        LoadTicket ticket = inFlightByKey.get(ByteBuffer.wrap(key));
        return ticket != null && Thread.currentThread().equals(ticket.loaderThread);
    }

    /** A ticket for which no other caller waits. */
    LoadTicket unshared(byte[] key) {
        return new LoadTicket(key, /* callPath= */ 0);
    }

    /** Call before this process changes a key, so that later callers do not get the result of a running load. */
    void supersede(byte[] key) {
        supersede(inFlightByKey.remove(ByteBuffer.wrap(key)));
    }

    /** As {@code supersede(byte[])}, for all keys of the scope. */
    void supersedeAll(CacheScope scope) {
        String prefix = scope.prefix();
        for (LoadTicket ticket : inFlightByKey.values()) {
            if (CacheScope.textOf(ticket.keyBytes).startsWith(prefix)) {
                supersede(ticket.keyBytes);
            }
        }
    }

    private static void supersede(@Nullable LoadTicket newest) {
        for (LoadTicket ticket = newest; ticket != null; ticket = ticket.replaced) {
            ticket.superseded = true;
            // Checking the holder first takes a round trip, so the claim usually outlasts the superseding write.
            // If it ended before that write, another process would load the old value again.
            ticket.releaseClaim(LoadClaims.Claim::releaseIfStillHeld);
        }
    }

    private CompletableFuture<LoadTicket> claimAcrossProcesses(LoadTicket ticket, Predicate<byte[]> isValue) {
        return claims.claim(ticket.keyBytes, ticket.callPath, isValue).thenApply(claim -> {
            ticket.claim = claim;
            return claim.existingValue() == null ? ticket : ticket.completeWithExisting(claim.existingValue());
        });
    }

    static LoadTicket await(CompletableFuture<LoadTicket> ticket) {
        try {
            return ticket.get();
        } catch (InterruptedException e) {
            ticket.thenAccept(late -> late.complete(null));
            Thread.currentThread().interrupt();
            throw new IllegalStateException("Interrupted while waiting for another caller to load the value", e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
    }
}
