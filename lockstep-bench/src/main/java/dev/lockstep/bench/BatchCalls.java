package dev.lockstep.bench;

import dev.lockstep.client.View;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The benchmark adapter for Lockstep's batch API. It buffers {@code window} asynchronous calls, and sends them as one batch. */
final class BatchCalls implements Calls {

    /** @param value null for a GET */
    private record PendingCall(String key, @Nullable String value, Callback callback) {}

    private final View<String, String> view;
    private final int window;
    private final List<PendingCall> buffered = new ArrayList<>();

    BatchCalls(View<String, String> view, int window) {
        this.view = view;
        this.window = window;
    }

    @Override
    public @Nullable String get(String key) {
        return view.sync().get(key);
    }

    @Override
    public @Nullable String set(String key, String value) {
        return view.sync().set(key, value);
    }

    @Override
    public List<@Nullable String> mget(String... keys) {
        throw new UnsupportedOperationException("MGET is not supported in batch mode");
    }

    @Override
    public void get(String key, Callback callback) {
        buffer(new PendingCall(key, null, callback));
    }

    @Override
    public void set(String key, String value, Callback callback) {
        buffer(new PendingCall(key, value, callback));
    }

    private void buffer(PendingCall call) {
        buffered.add(call);
        if (buffered.size() == window) {
            flush();
        }
    }

    @Override
    public void flush() {
        List<@Nullable Object> answers = view.batch(calls -> {
            for (PendingCall call : buffered) {
                String value = call.value();
                if (value == null) {
                    calls.get(call.key());
                } else {
                    calls.set(call.key(), value);
                }
            }
        });
        for (int i = 0; i < answers.size(); i++) {
            @Nullable Object answer = answers.get(i);
            if (answer instanceof Throwable failure) {
                buffered.get(i).callback().accept(null, failure);
            } else {
                buffered.get(i).callback().accept((String) answer, null);
            }
        }
        buffered.clear();
    }
}
