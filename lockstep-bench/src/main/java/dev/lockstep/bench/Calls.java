package dev.lockstep.bench;

import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** The calls that one thread of a load makes on one client. Only that thread uses them. */
interface Calls extends AutoCloseable {

    /** Blocks for the reply. */
    @Nullable
    String get(String key);

    /** Blocks for the reply, which is OK. */
    @Nullable
    String set(String key, String value);

    /** Blocks for the values, in the order of the keys. */
    List<@Nullable String> mget(String... keys);

    /** Returns at once. A client that sends batches blocks for its replies when the window is full. */
    void get(String key, BiConsumer<? super @Nullable String, ? super @Nullable Throwable> whenAnswered);

    /** As {@link #get(String, BiConsumer)}. */
    void set(String key, String value, BiConsumer<? super @Nullable String, ? super @Nullable Throwable> whenAnswered);

    /** Sends the calls that are still buffered. */
    default void flush() {}

    @Override
    default void close() {}
}
