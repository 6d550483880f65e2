package dev.lockstep.bench;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.AbstractPipeline;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * The benchmark adapter for Jedis. A blocking call uses a pooled connection. Other calls go into the thread's own pipeline, which is sent
 * and awaited whenever it holds {@code window} calls.
 */
final class JedisCalls implements Calls {

    private record PendingCall(Response<String> response, Callback callback) {}

    private final UnifiedJedis jedis;
    private final @Nullable AbstractPipeline pipeline;
    private final int window;
    private final List<PendingCall> buffered = new ArrayList<>();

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
    public void get(String key, Callback callback) {
        buffer(new PendingCall(pipeline().get(key), callback));
    }

    @Override
    public void set(String key, String value, Callback callback) {
        buffer(new PendingCall(pipeline().set(key, value), callback));
    }

    private AbstractPipeline pipeline() {
        if (pipeline == null) {
            throw new IllegalStateException("The pipeline window must be greater than 1, but was " + window);
        }
        return pipeline;
    }

    private void buffer(PendingCall call) {
        buffered.add(call);
        if (buffered.size() == window) {
            flush();
        }
    }

    @Override
    public void flush() {
        pipeline().sync();
        for (PendingCall call : buffered) {
            try {
                call.callback().accept(call.response().get(), null);
            } catch (JedisException e) {
                call.callback().accept(null, e);
            }
        }
        buffered.clear();
    }

    @Override
    public void close() {
        if (pipeline != null) {
            pipeline.close();
        }
    }
}
