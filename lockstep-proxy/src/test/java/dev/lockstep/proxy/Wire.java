package dev.lockstep.proxy;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** A client without retries, which sends inline commands and reads lines. */
final class Wire implements AutoCloseable {
    final Socket socket;
    private final BufferedReader in;

    Wire(Proxy proxy) throws IOException {
        this(new Socket("127.0.0.1", proxy.address().getPort()));
    }

    Wire(Socket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(60_000);
        in = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1));
    }

    /** As the proxy sees it. */
    String address() {
        return "127.0.0.1:" + socket.getLocalPort();
    }

    void send(String commands) throws IOException {
        socket.getOutputStream().write((commands + "\r\n").getBytes(StandardCharsets.ISO_8859_1));
    }

    String line() throws IOException {
        String line = in.readLine();
        if (line == null) {
            throw new EOFException();
        }
        return line;
    }

    String call(String command) throws IOException {
        send(command);
        return line();
    }

    /** The lines until the other side closes. */
    List<String> rest() {
        return in.lines().toList();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
