package dev.lockstep.spring;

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

/** A request that runs a callback before its asynchronous completion, which sends the headers outside all filters. */
final class NotifyingRequest extends HttpServletRequestWrapper {

    private final Runnable notice;
    private @Nullable Context context;

    NotifyingRequest(HttpServletRequest request, Runnable notice) {
        super(request);
        this.notice = notice;
    }

    @Override
    public AsyncContext startAsync() {
        return noticed(super.startAsync());
    }

    @Override
    public AsyncContext startAsync(ServletRequest request, ServletResponse response) {
        return noticed(super.startAsync(request, response));
    }

    @Override
    public @Nullable AsyncContext getAsyncContext() {
        AsyncContext given = super.getAsyncContext();
        return given == null ? null : noticed(given); // MockMvc has none until it is started
    }

    /** Reuses the wrapper: applications keep contexts in collections, and remove the one that an event names. */
    private synchronized AsyncContext noticed(AsyncContext given) {
        if (context == null || !context.to.equals(given)) {
            context = new Context(given);
        }
        return context;
    }

    private final class Context implements AsyncContext {

        private final AsyncContext to;
        private @Nullable NotifyingResponse original;

        Context(AsyncContext to) {
            this.to = to;
        }

        @Override
        public void complete() {
            try {
                to.getResponse(); // fails after the request's end, when the response may serve another one
                notice.run();
            } catch (IllegalStateException ended) {
                // The container decides whether it is an error to complete it now.
            }
            to.complete();
        }

        @Override
        public ServletResponse getResponse() {
            ServletResponse given = to.getResponse();
            if (!to.hasOriginalRequestAndResponse()) {
                return given;
            }
            synchronized (this) {
                if (original == null) {
                    original = new NotifyingResponse((HttpServletResponse) given, notice);
                }
                return original;
            }
        }

        @Override
        public void addListener(AsyncListener listener) {
            to.addListener(new Listener(listener));
        }

        @Override
        public void addListener(AsyncListener listener, ServletRequest request, ServletResponse response) {
            to.addListener(new Listener(listener), request, response);
        }

        @Override
        public <T extends AsyncListener> T createListener(Class<T> type) throws ServletException {
            return to.createListener(type);
        }

        @Override
        public ServletRequest getRequest() {
            return to.getRequest();
        }

        @Override
        public boolean hasOriginalRequestAndResponse() {
            return to.hasOriginalRequestAndResponse();
        }

        @Override
        public void dispatch() {
            to.dispatch();
        }

        @Override
        public void dispatch(String path) {
            to.dispatch(path);
        }

        @Override
        public void dispatch(ServletContext servlets, String path) {
            to.dispatch(servlets, path);
        }

        @Override
        public void start(Runnable task) {
            to.start(task);
        }

        @Override
        public void setTimeout(long millis) {
            to.setTimeout(millis);
        }

        @Override
        public long getTimeout() {
            return to.getTimeout();
        }
    }

    private final class Listener implements AsyncListener {

        private final AsyncListener to;

        Listener(AsyncListener to) {
            this.to = to;
        }

        private AsyncEvent own(AsyncEvent event) {
            return new AsyncEvent(
                    noticed(event.getAsyncContext()),
                    event.getSuppliedRequest(),
                    event.getSuppliedResponse(),
                    event.getThrowable());
        }

        @Override
        public void onComplete(AsyncEvent event) throws IOException {
            to.onComplete(own(event));
        }

        @Override
        public void onTimeout(AsyncEvent event) throws IOException {
            to.onTimeout(own(event));
        }

        @Override
        public void onError(AsyncEvent event) throws IOException {
            to.onError(own(event));
        }

        @Override
        public void onStartAsync(AsyncEvent event) throws IOException {
            to.onStartAsync(own(event));
        }
    }
}
