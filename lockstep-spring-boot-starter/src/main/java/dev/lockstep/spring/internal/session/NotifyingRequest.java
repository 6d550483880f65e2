package dev.lockstep.spring.internal.session;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import jakarta.servlet.ServletContext;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A request wrapper that runs a callback before {@code AsyncContext.complete()}. That method sends the response headers outside all servlet
 * filters, so the callback is the last chance to add a header. The context is therefore wrapped wherever the application can get it, also
 * in a listener's events. The context's original response has bypassed the filters, so it is wrapped in a {@link NotifyingResponse}.
 */
final class NotifyingRequest extends HttpServletRequestWrapper {

    private final Runnable beforeCommit;
    private @Nullable NotifyingContext context;

    NotifyingRequest(HttpServletRequest request, Runnable beforeCommit) {
        super(request);
        this.beforeCommit = beforeCommit;
    }

    @Override
    public AsyncContext startAsync() {
        return wrap(super.startAsync());
    }

    @Override
    public AsyncContext startAsync(ServletRequest request, ServletResponse response) {
        return wrap(super.startAsync(request, response));
    }

    @Override
    public @Nullable AsyncContext getAsyncContext() {
        AsyncContext unwrapped = super.getAsyncContext();
        return unwrapped == null ? null : wrap(unwrapped); // MockMvc has none until it is started
    }

    /** Reuses the wrapper: applications keep contexts in collections, and remove the one that an event names. */
    private synchronized AsyncContext wrap(AsyncContext unwrapped) {
        if (context == null || !context.delegate.equals(unwrapped)) {
            context = new NotifyingContext(unwrapped);
        }
        return context;
    }

    private final class NotifyingContext implements AsyncContext {

        private final AsyncContext delegate;
        private @Nullable NotifyingResponse wrappedResponse;

        NotifyingContext(AsyncContext delegate) {
            this.delegate = delegate;
        }

        @Override
        public void complete() {
            try {
                delegate.getResponse(); // throws once the request has ended and its response may be recycled
                beforeCommit.run();
            } catch (IllegalStateException ended) {
                // The container decides whether it is an error to complete it now.
            }
            delegate.complete();
        }

        @Override
        public ServletResponse getResponse() {
            ServletResponse unwrapped = delegate.getResponse();
            if (!delegate.hasOriginalRequestAndResponse()) {
                return unwrapped;
            }
            synchronized (this) {
                if (wrappedResponse == null) {
                    wrappedResponse = new NotifyingResponse((HttpServletResponse) unwrapped, beforeCommit);
                }
                return wrappedResponse;
            }
        }

        @Override
        public void addListener(AsyncListener listener) {
            delegate.addListener(new WrappingListener(listener));
        }

        @Override
        public void addListener(AsyncListener listener, ServletRequest request, ServletResponse response) {
            delegate.addListener(new WrappingListener(listener), request, response);
        }

        @Override
        public <T extends AsyncListener> T createListener(Class<T> type) throws ServletException {
            return delegate.createListener(type);
        }

        @Override
        public ServletRequest getRequest() {
            return delegate.getRequest();
        }

        @Override
        public boolean hasOriginalRequestAndResponse() {
            return delegate.hasOriginalRequestAndResponse();
        }

        @Override
        public void dispatch() {
            delegate.dispatch();
        }

        @Override
        public void dispatch(String path) {
            delegate.dispatch(path);
        }

        @Override
        public void dispatch(ServletContext servlets, String path) {
            delegate.dispatch(servlets, path);
        }

        @Override
        public void start(Runnable task) {
            delegate.start(task);
        }

        @Override
        public void setTimeout(long millis) {
            delegate.setTimeout(millis);
        }

        @Override
        public long getTimeout() {
            return delegate.getTimeout();
        }
    }

    private final class WrappingListener implements AsyncListener {

        private final AsyncListener delegate;

        WrappingListener(AsyncListener delegate) {
            this.delegate = delegate;
        }

        private AsyncEvent wrapEvent(AsyncEvent event) {
            return new AsyncEvent(
                    wrap(event.getAsyncContext()),
                    event.getSuppliedRequest(),
                    event.getSuppliedResponse(),
                    event.getThrowable());
        }

        @Override
        public void onComplete(AsyncEvent event) throws IOException {
            delegate.onComplete(wrapEvent(event));
        }

        @Override
        public void onTimeout(AsyncEvent event) throws IOException {
            delegate.onTimeout(wrapEvent(event));
        }

        @Override
        public void onError(AsyncEvent event) throws IOException {
            delegate.onError(wrapEvent(event));
        }

        @Override
        public void onStartAsync(AsyncEvent event) throws IOException {
            delegate.onStartAsync(wrapEvent(event));
        }
    }
}
