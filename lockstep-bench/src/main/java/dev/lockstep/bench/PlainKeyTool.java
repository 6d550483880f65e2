package dev.lockstep.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * A minimal program that copies or compares two servers, as a baseline for the {@link KeyTools} benchmark. It uses SCAN, PEXPIRETIME and
 * DUMP in pipelines of 1,000, and EXISTS to find extra keys, on one thread and without a library. An instance is one connection.
 */
final class PlainKeyTool implements AutoCloseable {

    private static final byte[] LINE_END = {'\r', '\n'};

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;

    private PlainKeyTool(String port) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), Integer.parseInt(port));
        socket.setTcpNoDelay(true);
        in = new BufferedInputStream(socket.getInputStream(), 64 << 10);
        out = new BufferedOutputStream(socket.getOutputStream(), 64 << 10);
    }

    /** Takes the ports of source and target. */
    static final class Copy {
        private Copy() {}

        public static void main(String... ports) throws IOException {
            run(
                    ports,
                    (source, target) -> source.scan(keys -> {
                        source.dump(keys);
                        for (Object key : keys) {
                            // The two reads return the key's expiry time and then its DUMP payload.
                            target.send(
                                    "RESTORE",
                                    key,
                                    Math.max(0, (Long) source.read()),
                                    source.read(),
                                    "REPLACE",
                                    "ABSTTL");
                        }
                        target.out.flush();
                        for (int i = 0; i < keys.size(); i++) {
                            target.read();
                        }
                    }));
        }
    }

    /** Takes the ports of source and target. */
    static final class Compare {
        private Compare() {}

        public static void main(String... ports) throws IOException {
            run(ports, (source, target) -> {
                int[] differing = {0};
                source.scan(keys -> {
                    source.dump(keys);
                    target.dump(keys);
                    for (int i = 0; i < 2 * keys.size(); i++) {
                        differing[0] += Objects.deepEquals(source.read(), target.read()) ? 0 : 1;
                    }
                });
                System.out.println(differing[0] + " replies differ"); // equal sets can have different dumps
                long[] extra = {0};
                target.scan(keys -> extra[0] += source.countMissing(keys));
                System.out.println(extra[0] + " extra keys");
            });
        }
    }

    private interface Task {
        void run(PlainKeyTool source, PlainKeyTool target) throws IOException;
    }

    private interface PageHandler {
        void handle(List<?> keys) throws IOException;
    }

    private static void run(String[] ports, Task task) throws IOException {
        long startMillis = System.currentTimeMillis();
        try (PlainKeyTool source = new PlainKeyTool(ports[0]);
                PlainKeyTool target = new PlainKeyTool(ports[1])) {
            task.run(source, target);
        }
        System.out.println(ProcessUsage.since(startMillis));
    }

    private void scan(PageHandler handler) throws IOException {
        String cursor = "0";
        do {
            send("SCAN", cursor, "COUNT", 1_000);
            out.flush();
            List<?> page = (List<?>) read();
            cursor = new String((byte[]) page.get(0), US_ASCII);
            handler.handle((List<?>) page.get(1));
        } while (!cursor.equals("0"));
    }

    private long countMissing(List<?> keys) throws IOException {
        if (keys.isEmpty()) {
            return 0; // EXISTS needs a key
        }
        List<Object> words = new ArrayList<>(keys);
        words.add(0, "EXISTS");
        send(words.toArray());
        out.flush();
        return keys.size() - (Long) read();
    }

    private void dump(List<?> keys) throws IOException {
        for (Object key : keys) {
            send("PEXPIRETIME", key);
            send("DUMP", key);
        }
        out.flush();
    }

    private void send(Object... words) throws IOException {
        out.write(("*" + words.length).getBytes(US_ASCII));
        for (Object word : words) {
            byte[] bytes =
                    word instanceof byte[] given ? given : word.toString().getBytes(US_ASCII);
            out.write(("\r\n$" + bytes.length + "\r\n").getBytes(US_ASCII));
            out.write(bytes);
        }
        out.write(LINE_END);
    }

    private Object read() throws IOException {
        int type = in.read();
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\r' && next >= 0; next = in.read()) {
            line.append((char) next);
        }
        if (in.read() != '\n' || type == '-') {
            throw new IOException("Unexpected reply: " + line);
        }
        if (type == '+') {
            return line.toString();
        }
        long number = Long.parseLong(line.toString());
        if (type == ':' || number < 0) {
            return number;
        }
        if (type == '$') {
            byte[] bytes = in.readNBytes((int) number);
            in.skipNBytes(LINE_END.length);
            return bytes;
        }
        Object[] elements = new Object[(int) number];
        for (int i = 0; i < elements.length; i++) {
            elements[i] = read();
        }
        return List.of(elements);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
