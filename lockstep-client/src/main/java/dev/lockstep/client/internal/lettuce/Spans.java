package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.CompleteableCommand;
import io.lettuce.core.protocol.RedisCommand;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.tracing.TraceContext;
import io.lettuce.core.tracing.TraceContextProvider;
import io.lettuce.core.tracing.Tracer;
import io.lettuce.core.tracing.Tracing;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Reports the application's commands to its {@link Tracing}. Each call has one span, which lasts until the caller has the reply,
 * however often and wherever the client sends the call.
 */
final class Spans {
    /* Lettuce makes its spans when it writes to a socket. That does not work here: a call may need several attempts, and the client
     * writes many attempts at once, which Lettuce does not trace. */

    private final Tracing tracing;
    private final Tracing.Endpoint peer;

    private Spans(Tracing tracing, SocketAddress peer) {
        this.tracing = tracing;
        this.peer = tracing.createEndpoint(peer);
    }

    /** Null if tracing is off, or if there is no peer for the spans to name as their remote endpoint. */
    static @Nullable Spans of(ClientResources resources, @Nullable SocketAddress peer) {
        return resources.tracing().isEnabled() && peer != null ? new Spans(resources.tracing(), peer) : null;
    }

    /** Begins the command's span, which ends when the command does. */
    void begin(RedisCommand<?, ?, ?> command) {
        if (!(command instanceof CompleteableCommand<?>)) {
            return; // the span would never end
        }
        @Nullable TraceContextProvider caller = CommandWrapper.unwrap(command, TraceContextProvider.class);
        TraceContext context = (caller == null ? tracing.initialTraceContextProvider() : caller).getTraceContext();
        Tracer.Span span = tracing.getTracerProvider().getTracer().nextSpan(context);
        span.name(command.getType().toString());
        if (tracing.includeCommandArgsInSpanTags() && command.getArgs() != null) {
            span.tag("redis.args", command.getArgs().toCommandString());
        }
        span.remoteEndpoint(peer);
        span.start(command);
    }
}
