package dev.lockstep.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.AbstractPipeline;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Calls through Jedis. A blocking call uses a pooled connection. Other calls go into the thread's own pipeline, and the thread sends
 * it and waits for it whenever it holds a whole window.
 */
final class JedisCalls implements Calls {

    private record PendingCall(
            Response<String> response,
            BiConsumer<? super @Nullable String, ? super @Nullable Throwable> whenAnswered) {}

    private final UnifiedJedis jedis;
    private final @Nullable AbstractPipeline pipeline;
    private final int window;
    private final List<PendingCall> gathered = new ArrayList<>();

    JedisCalls(UnifiedJedis jedis, int window) {
        this.jedis = jedis;
        this.window = window;
        this.pipeline = window > 1 ? jedis.pipelined() : null;
    }

    @Override
    public @Nullable String get(String key) {
        return jedis.get(key);
    }

    @Override
    public @Nullable String set(String key, String value) {
        return jedis.set(key, value);
    }

    @Override
    public List<@Nullable String> mget(String... keys) {
        return jedis.mget(keys);
    }

    @Override
    public void get(String key, BiConsumer<? super @Nullable String, ? super @Nullable Throwable> whenAnswered) {
        buffer(new PendingCall(pipeline().get(key), whenAnswered));
    }

    @Override
    public void set(
            String key, String value, BiConsumer<? super @Nullable String, ? super @Nullable Throwable> whenAnswered) {
        buffer(new PendingCall(pipeline().set(key, value), whenAnswered));
    }

    private AbstractPipeline pipeline() {
        if (pipeline == null) {
            throw new IllegalStateException("A pipeline needs a window of more than 1, got " + window);
        }
        return pipeline;
    }

    private void buffer(PendingCall call) {
        gathered.add(call);
        if (gathered.size() == window) {
            flush();
        }
    }

    @Override
    public void flush() {
        pipeline().sync();
        for (PendingCall call : gathered) {
            try {
                call.whenAnswered().accept(call.response().get(), null);
            } catch (JedisException e) {
                call.whenAnswered().accept(null, e);
            }
        }
        gathered.clear();
    }

    @Override
    public void close() {
        if (pipeline != null) {
            pipeline.close();
        }
    }
}
