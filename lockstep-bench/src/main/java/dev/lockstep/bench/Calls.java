package dev.lockstep.bench;

import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A common interface over the benchmarked Redis clients, as used by one load-generating thread. */
interface Calls extends AutoCloseable {

    /** Receives the reply of a call, or else its failure. */
    interface Callback extends BiConsumer<@Nullable String, @Nullable Throwable> {}

    @Nullable
    String get(String key);

    /** Blocks for the reply, which is OK. */
    @Nullable
    String set(String key, String value);

    /** Blocks for the values, in the order of the keys. */
    List<@Nullable String> mget(String... keys);

    /** Returns at once, except that a batching client blocks for its replies when its batch is full. */
    void get(String key, Callback callback);

    /** As {@link #get(String, Callback)}. */
    void set(String key, String value, Callback callback);

    /** Sends the calls that are still buffered. */
    default void flush() {}

    @Override
    default void close() {}
}
