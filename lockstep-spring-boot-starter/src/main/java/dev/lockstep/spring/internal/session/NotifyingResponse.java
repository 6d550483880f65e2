package dev.lockstep.spring.internal.session;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;

/**
 * A response that runs a callback before its headers are sent, while headers can still be added. A container sends them on an error, a
 * redirect or a flush, and when the buffer is full or Content-Length is reached. The callback runs whenever that may be about to happen.
 */
public final class NotifyingResponse extends HttpServletResponseWrapper {

    private static final int MAX_BYTES_PER_CHAR = 3;

    private final Runnable beforeCommit;
    private long contentLength = Long.MAX_VALUE;
    private long writtenBytes;
    private @Nullable ServletOutputStream stream;
    private @Nullable PrintWriter writer;

    public NotifyingResponse(HttpServletResponse response, Runnable beforeCommit) {
        super(response);
        this.beforeCommit = beforeCommit;
    }

    private void beforeWriting(long bytes) {
        // The first write may reach a Content-Length that an outer filter or an earlier dispatch has set. And Jetty
        // does not buffer a write of a quarter of the buffer or more.
        boolean mayCommit = writtenBytes == 0 || bytes >= getBufferSize() / 4;
        writtenBytes += bytes;
        if (mayCommit || writtenBytes >= contentLength || writtenBytes >= getBufferSize()) {
            beforeCommit.run();
        }
    }

    private void onContentLength(long length) {
        contentLength = length < 0 ? Long.MAX_VALUE : length;
        if (writtenBytes >= contentLength) {
            beforeCommit.run();
        }
    }

    private void beforeHeader(String name, @Nullable Object value) {
        if (HttpHeaders.CONTENT_LENGTH.equalsIgnoreCase(name)) {
            try {
                onContentLength(
                        value == null ? -1 : Long.parseLong(value.toString().strip()));
            } catch (NumberFormatException e) {
                onContentLength(0); // the container decides what it means, so any write may be the last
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
        contentLength = Long.MAX_VALUE;
        writtenBytes = 0;
        stream = null;
        writer = null;
    }

    @Override
    public void setContentLength(int length) {
        onContentLength(length);
        super.setContentLength(length);
    }

    @Override
    public void setContentLengthLong(long length) {
        onContentLength(length);
        super.setContentLengthLong(length);
    }

    @Override
    public void sendError(int status) throws IOException {
        beforeCommit.run();
        super.sendError(status);
    }

    @Override
    public void sendError(int status, String message) throws IOException {
        beforeCommit.run();
        super.sendError(status, message);
    }

    @Override
    public void sendRedirect(String location) throws IOException {
        beforeCommit.run();
        super.sendRedirect(location);
    }

    @Override
    public void sendRedirect(String location, int status) throws IOException {
        beforeCommit.run();
        super.sendRedirect(location, status);
    }

    @Override
    public void sendRedirect(String location, boolean clearBuffer) throws IOException {
        beforeCommit.run();
        super.sendRedirect(location, clearBuffer);
    }

    @Override
    public void sendRedirect(String location, int status, boolean clearBuffer) throws IOException {
        beforeCommit.run();
        super.sendRedirect(location, status, clearBuffer);
    }

    @Override
    public void flushBuffer() throws IOException {
        beforeCommit.run();
        super.flushBuffer();
    }

    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        if (stream == null) {
            stream = new NotifyingStream(super.getOutputStream());
        }
        return stream;
    }

    @Override
    public PrintWriter getWriter() throws IOException {
        if (writer == null) {
            PrintWriter delegate = super.getWriter();
            writer = new PrintWriter(new NotifyingWriter(delegate)) {
                // Only the container's writer knows that the client has gone.
                @Override
                public boolean checkError() {
                    return super.checkError() || delegate.checkError();
                }
            };
        }
        return writer;
    }

    private final class NotifyingStream extends ServletOutputStream {

        private final ServletOutputStream delegate;

        NotifyingStream(ServletOutputStream delegate) {
            this.delegate = delegate;
        }

        @Override
        public boolean isReady() {
            return delegate.isReady();
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            delegate.setWriteListener(listener);
        }

        @Override
        public void write(int octet) throws IOException {
            beforeWriting(1);
            delegate.write(octet);
        }

        /** Passes the text on unencoded, since containers differ in how they encode it. */
        @Override
        public void print(@Nullable String text) throws IOException {
            beforeWriting((long) String.valueOf(text).length() * MAX_BYTES_PER_CHAR);
            delegate.print(text);
        }

        /** Servlet 6.1 writes a ByteBuffer by this method, too. */
        @Override
        public void write(byte[] bytes, int from, int length) throws IOException {
            beforeWriting(length);
            delegate.write(bytes, from, length);
        }

        @Override
        public void flush() throws IOException {
            beforeCommit.run();
            delegate.flush();
        }

        @Override
        public void close() throws IOException {
            beforeCommit.run();
            delegate.close();
        }
    }

    private final class NotifyingWriter extends Writer {

        private final PrintWriter delegate;

        NotifyingWriter(PrintWriter delegate) {
            this.delegate = delegate;
        }

        @Override
        public void write(char[] text, int from, int length) {
            beforeWriting((long) length * MAX_BYTES_PER_CHAR);
            delegate.write(text, from, length);
        }

        @Override
        public void flush() {
            beforeCommit.run();
            delegate.flush();
        }

        @Override
        public void close() {
            beforeCommit.run();
            delegate.close();
        }
    }
}
