package dev.lockstep.cli.operate;

import io.netty.channel.epoll.Epoll;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.OptionalInt;
import org.slf4j.LoggerFactory;

/** The protocols of sd_listen_fds(3) and sd_notify(3). Both do nothing unless systemd has set their variables. */
final class Systemd {
    private static final int FIRST_DESCRIPTOR = 3;

    private Systemd() {}

    /**
     * The file descriptor of the socket that a socket unit has passed.
     *
     * @throws IllegalArgumentException if it has passed several
     */
    static OptionalInt listeningSocket() {
        if (!Long.toString(ProcessHandle.current().pid()).equals(System.getenv("LISTEN_PID"))) {
            return OptionalInt.empty();
        }
        String count = System.getenv("LISTEN_FDS");
        if (!"1".equals(count)) {
            throw new IllegalArgumentException("Expected 1 socket from systemd, but got " + count
                    + ". In the socket unit's drop-in file, clear the default address with an empty ListenStream="
                    + " line before the line that sets your address");
        }
        return OptionalInt.of(FIRST_DESCRIPTOR);
    }

    /** Ends the start of a unit with {@code Type=notify}. */
    static void notifyReady() throws InterruptedException {
        String path = System.getenv("NOTIFY_SOCKET");
        if (path == null) {
            return;
        }
        try {
            // The JDK has no Unix datagram sockets. The program is the second choice, because systemd before 246 may
            // miss the message of a process that has ended.
            if (Epoll.isAvailable() && path.startsWith("/")) {
                send(path, "READY=1");
            } else {
                new ProcessBuilder("systemd-notify", "--ready")
                        .inheritIO()
                        .start()
                        .waitFor();
            }
        } catch (IOException e) {
            LoggerFactory.getLogger(Systemd.class)
                    .warn(
                            "Cannot notify systemd that the service is ready: {}. To start without this"
                                    + " notification, set Type=exec in the service unit",
                            e.getMessage());
        }
    }

    private static void send(String path, String message) throws IOException, InterruptedException {
        byte[] bytes = message.getBytes(StandardCharsets.US_ASCII);
        Socket socket = Socket.newSocketDomainDgram();
        try {
            ByteBuffer buffer = ByteBuffer.allocateDirect(bytes.length).put(bytes);
            // The socket does not block, and systemd's queue may be full during a boot.
            while (socket.sendToDomainSocket(buffer, 0, bytes.length, path.getBytes(StandardCharsets.UTF_8)) == 0) {
                Thread.sleep(10);
            }
        } finally {
            socket.close();
        }
    }
}
