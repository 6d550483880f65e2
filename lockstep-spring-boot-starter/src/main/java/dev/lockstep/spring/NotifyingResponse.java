package dev.lockstep.spring;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.util.ReflectionUtils;

/** A response that runs a callback before its headers are sent, while headers can still be added. */
final class NotifyingResponse extends HttpServletResponseWrapper {
    /* Headers go out with the first flush, when the buffer is full, or when as much was written as was announced. The callback
     * is cheap, and may run more often than that. */

    private static final int MOST_BYTES_OF_A_CHARACTER = 3;

    private final Runnable notice;
    private long announced = Long.MAX_VALUE;
    private long written;
    private @Nullable ServletOutputStream stream;
    private @Nullable PrintWriter writer;

    NotifyingResponse(HttpServletResponse response, Runnable notice) {
        super(response);
        this.notice = notice;
    }

    private void beforeWriting(long bytes) {
        // An outer filter or an earlier dispatch may have set a length. Jetty does not buffer large writes.
        boolean mayCommit = written == 0 || bytes >= getBufferSize() / 4;
        written += bytes;
        if (mayCommit || written >= announced || written >= getBufferSize()) {
            notice.run();
        }
    }

    private void announce(long length) {
        announced = length < 0 ? Long.MAX_VALUE : length;
        if (written >= announced) {
            notice.run();
        }
    }

    private void beforeHeader(String name, @Nullable Object value) {
        if (HttpHeaders.CONTENT_LENGTH.equalsIgnoreCase(name)) {
            try {
                announce(value == null ? -1 : Long.parseLong(value.toString().strip()));
            } catch (NumberFormatException e) {
                announce(0); // the container decides what it means, so any write may be the last
            }
        }
    }

    @Override
    public void setHeader(String name, @Nullable String value) {
        beforeHeader(name, value);
        super.setHeader(name, value);
    }

    @Override
    public void addHeader(String name, @Nullable String value) {
        beforeHeader(name, value);
        super.addHeader(name, value);
    }

    @Override
    public void setIntHeader(String name, int value) {
        beforeHeader(name, value);
        super.setIntHeader(name, value);
    }

    @Override
    public void addIntHeader(String name, int value) {
        beforeHeader(name, value);
        super.addIntHeader(name, value);
    }

    @Override
    public void reset() {
        super.reset();
        announced = Long.MAX_VALUE;
        written = 0;
        stream = null;
        writer = null;
    }

    @Override
    public void setContentLength(int length) {
        announce(length);
        super.setContentLength(length);
    }

    @Override
    public void setContentLengthLong(long length) {
        announce(length);
        super.setContentLengthLong(length);
    }

    @Override
    public void sendError(int status) throws IOException {
        notice.run();
        super.sendError(status);
    }

    @Override
    public void sendError(int status, String message) throws IOException {
        notice.run();
        super.sendError(status, message);
    }

    @Override
    public void sendRedirect(String location) throws IOException {
        notice.run();
        super.sendRedirect(location);
    }

    /** Overrides a method of Servlet 6.1. */
    public void sendRedirect(String location, int status) throws IOException {
        redirect(location, status, true);
    }

    /** Overrides a method of Servlet 6.1. */
    public void sendRedirect(String location, boolean clearBuffer) throws IOException {
        redirect(location, SC_FOUND, clearBuffer);
    }

    /** Overrides a method of Servlet 6.1. */
    public void sendRedirect(String location, int status, boolean clearBuffer) throws IOException {
        redirect(location, status, clearBuffer);
    }

    private void redirect(String location, int status, boolean clearBuffer) throws IOException {
        notice.run();
        try {
            HttpServletResponse.class
                    .getMethod("sendRedirect", String.class, int.class, boolean.class)
                    .invoke(getResponse(), location, status, clearBuffer);
        } catch (ReflectiveOperationException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            ReflectionUtils.handleReflectionException(e);
        }
    }

    @Override
    public void flushBuffer() throws IOException {
        notice.run();
        super.flushBuffer();
    }

    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        if (stream == null) {
            stream = new NoticedStream(super.getOutputStream());
        }
        return stream;
    }

    @Override
    public PrintWriter getWriter() throws IOException {
        if (writer == null) {
            PrintWriter to = super.getWriter();
            writer = new PrintWriter(new NoticedWriter(to)) {
                /** Only the container's writer knows that the client has gone. */
                @Override
                public boolean checkError() {
                    return super.checkError() || to.checkError();
                }
            };
        }
        return writer;
    }

    private final class NoticedStream extends ServletOutputStream {

        private final ServletOutputStream to;

        NoticedStream(ServletOutputStream to) {
            this.to = to;
        }

        @Override
        public boolean isReady() {
            return to.isReady();
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            to.setWriteListener(listener);
        }

        @Override
        public void write(int octet) throws IOException {
            beforeWriting(1);
            to.write(octet);
        }

        /** Containers differ in how they encode it. */
        @Override
        public void print(@Nullable String text) throws IOException {
            beforeWriting((long) String.valueOf(text).length() * MOST_BYTES_OF_A_CHARACTER);
            to.print(text);
        }

        /** Servlet 6.1 writes a ByteBuffer by this method, too. */
        @Override
        public void write(byte[] bytes, int from, int length) throws IOException {
            beforeWriting(length);
            to.write(bytes, from, length);
        }

        @Override
        public void flush() throws IOException {
            notice.run();
            to.flush();
        }

        @Override
        public void close() throws IOException {
            notice.run();
            to.close();
        }
    }

    private final class NoticedWriter extends Writer {

        private final PrintWriter to;

        NoticedWriter(PrintWriter to) {
            this.to = to;
        }

        @Override
        public void write(char[] text, int from, int length) {
            beforeWriting((long) length * MOST_BYTES_OF_A_CHARACTER);
            to.write(text, from, length);
        }

        @Override
        public void flush() {
            notice.run();
            to.flush();
        }

        @Override
        public void close() {
            notice.run();
            to.close();
        }
    }
}
