package dev.lockstep.local;

import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/** Where a local server listens, with the login and TLS settings that it requires. */
record Endpoint(int port, @Nullable Login login, @Nullable SSLSocketFactory tls) {

    RespConnection connect(Duration timeout) throws IOException {
        int timeoutMillis = Math.toIntExact(timeout.toMillis());
        Socket socket = new Socket();
        try {
            socket.connect(PortLease.loopback(port), timeoutMillis);
            socket.setTcpNoDelay(true);
            socket.setSoTimeout(timeoutMillis);
            if (tls != null) {
                SSLSocket secured = (SSLSocket) tls.createSocket(socket, "127.0.0.1", port, true);
                secured.startHandshake();
                socket = secured;
            }
            RespConnection connection = new RespConnection(socket);
            if (login != null) {
                List<String> auth = new ArrayList<>(List.of("AUTH"));
                auth.addAll(login.authArguments());
                connection.call(auth.toArray(String[]::new));
            }
            return connection;
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    /** One command on a connection of its own. */
    @Nullable
    Object call(Duration timeout, String... command) throws IOException {
        try (RespConnection connection = connect(timeout)) {
            return connection.call(command);
        }
    }

    @Override
    public String toString() {
        return "127.0.0.1:" + port;
    }
}
