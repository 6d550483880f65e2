package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Recognizes a replica by the {@code REPLCONF listening-port} among the first requests of a connection. Used by one thread. */
final class ReplicaHandshake implements Consumer<ByteBuffer> {
    /** Only PING and AUTH come before it. */
    private static final int MAX_SCANNED_BYTES = 2048;

    private static final Pattern LISTENING_PORT =
            Pattern.compile("\r\nREPLCONF\r\n\\$14\r\nlistening-port\r\n\\$\\d\r\n(\\d{1,5})\r\n");

    private final StringBuilder scanned = new StringBuilder();
    private final IntConsumer onReplica;
    private boolean done;

    /** @param onReplica gets the port that the replica announces, at most once */
    ReplicaHandshake(IntConsumer onReplica) {
        this.onReplica = onReplica;
    }

    /** Scans the next bytes of the requests, without consuming them. */
    @Override
    public void accept(ByteBuffer bytes) {
        if (done) {
            return;
        }
        int count = Math.min(bytes.remaining(), MAX_SCANNED_BYTES - scanned.length());
        Matcher port = LISTENING_PORT.matcher(scanned.append(ISO_8859_1.decode(bytes.slice(bytes.position(), count))));
        done = scanned.length() == MAX_SCANNED_BYTES;
        if (port.find()) {
            done = true;
            onReplica.accept(Integer.parseInt(port.group(1)));
        }
    }
}
