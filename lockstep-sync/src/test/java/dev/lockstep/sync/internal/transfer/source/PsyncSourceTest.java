package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.CommandText;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.transfer.server.Peer;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a source makes of servers that refuse it, break off, or are none. */
class PsyncSourceTest {

    private static final String ID = "0123456789abcdef0123456789abcdef01234567";
    private static final String OTHER = "f".repeat(40);

    @TempDir
    Path folder;

    private static Received receive(Peer peer, Path folder) {
        return receive(peer::address, folder);
    }

    private static Received receive(PsyncSource.NodeSelector nodes, Path folder) {
        return new Received(Deployment.parse("redis://127.0.0.1"), nodes, folder, Received.LARGE);
    }

    private static String answer(String command, String toPsync) {
        if (command.startsWith("PSYNC")) {
            return toPsync;
        }
        if (command.startsWith("REPLCONF ACK")) {
            return "";
        }
        return "+OK\r\n";
    }

    private static String copy(String snapshot, String stream) {
        return "+FULLRESYNC " + ID + " 100\r\n$" + snapshot.length() + "\r\n" + snapshot + stream;
    }

    @Test
    void aSnapshotIsAwaitedBeforeTheServerRepliesToPsync() throws Exception {
        try (Peer peer = new Peer(command -> answer(command, "\n"));
                Received received = receive(peer, folder)) {
            Received.until("the request", () -> peer.heard.contains("PSYNC ? -1"));
            assertThat(received.source.state()).isInstanceOf(SourceState.Copying.class);
        }
    }

    @Test
    void theHandshakeAsAServerExpectsIt() throws Exception {
        try (Peer peer = new Peer(command -> answer(command, copy("abc", "xy")));
                Received received = receive(peer, folder)) {
            received.awaitTold("arrived", 1);
            Received.until("an acknowledgement", () -> peer.heard.contains("REPLCONF ACK 0"));
            assertThat(List.copyOf(peer.heard).subList(0, 7))
                    .containsExactly(
                            "CLIENT SETNAME received",
                            "PING",
                            "INFO",
                            "REPLCONF capa eof capa psync2",
                            "INFO replication",
                            "PSYNC ? -1",
                            "REPLCONF ACK 0");
            Received.until("the stream", () -> received.current().endOffset() == 102);
        }
    }

    @Test
    void aValkeyThatChoosesTheFormOfItsSnapshotIsToldWhatIsRead() {
        String usual = "[REPLCONF capa eof capa psync2]";
        assertThat(greeting("redis_version:7.2.4\r\nvalkey_version:8.1.1\r\nredis_mode:cluster\r\n"))
                .isEqualTo(usual);
        assertThat(greeting("redis_version:8.0.2\r\n")).isEqualTo(usual);
        assertThat(greeting("valkey_version:9.1.2\r\nserver_mode:standalone\r\n"))
                .isEqualTo("[REPLCONF capa eof capa psync2, REPLCONF version 9.0.0]");
        assertThat(greeting("valkey_version:9.2.0\r\n")).endsWith("REPLCONF version 9.2.0]");
        assertThat(greeting("valkey_version:10.0.0\r\n")).endsWith("REPLCONF version 10.0.0]");
        assertThat(greeting("valkey_version:10.0.0\r\nserver_mode:cluster\r\n")).isEqualTo("[REPLCONF capa psync2]");
    }

    private static String greeting(String info) {
        return ReplicaHandshake.of(new InfoText(info)).stream()
                .map(CommandText::text)
                .toList()
                .toString();
    }

    @Test
    void whatIsBrokenOffIsTakenUpWhereItEnds() throws Exception {
        AtomicInteger times = new AtomicInteger();
        try (Peer peer = new Peer(command -> answer(
                        command,
                        command.equals("PSYNC ? -1")
                                ? copy("abc", "12345" + Peer.HANG_UP)
                                : command.equals("PSYNC " + ID + " 106")
                                        ? "+CONTINUE " + OTHER + "\r\n678" + Peer.HANG_UP
                                        : command.equals("PSYNC " + OTHER + " 109") && times.incrementAndGet() == 1
                                                ? "+CONTINUE\r\n9" + Peer.HANG_UP
                                                : "+CONTINUE\r\n"));
                Received received = receive(peer, folder)) {
            received.awaitTold("continued", 3);
            assertThat(peer.heard)
                    .contains("PSYNC " + ID + " 106", "PSYNC " + OTHER + " 109", "PSYNC " + OTHER + " 110");
            Generation generation = received.current();
            assertThat(generation.endOffset()).isEqualTo(109);
            assertThat(generation.contains(ID, 105)).isTrue();
            assertThat(generation.contains(ID, 106)).isFalse();
            assertThat(received.copies).hasSize(1);
        }
    }

    @Test
    void aSnapshotThatBreaksOffIsBegunAgain() throws Exception {
        AtomicInteger times = new AtomicInteger();
        try (Peer peer = new Peer(command -> answer(
                        command,
                        times.get() < 3 && command.startsWith("PSYNC") && times.incrementAndGet() > 0
                                ? "+FULLRESYNC " + ID + " 100\r\n$30\r\nabc" + Peer.HANG_UP
                                : copy("abc", "")));
                Received received = receive(peer, folder)) {
            received.awaitTold("arrived", 1);
            assertThat(received.copies).hasSize(4);
            assertThat(received.times("disconnected")).isEqualTo(3);
            assertThat(peer.heard.stream().filter(command -> command.startsWith("PSYNC")))
                    .containsOnly("PSYNC ? -1");
            assertThat(Received.bytes(Received.snapshot(received.current()))).hasSize(3);
            Received.until("the parts are gone", () -> received.spool.usedBytes() == 3);
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "NOMASTERLINK Can't SYNC while not connected with my master | disconnected from its primary",
                "LOADING Redis is loading the dataset in memory | loading its data",
                "NOAUTH Authentication required. | check the username and password in the URI",
                "NOPERM this user has no permissions to run the 'psync' command | +psync",
                "ERR something else | rejected the replication request: ERR something else"
            })
    void aRefusalIsExplainedAndTriedAgain(String refusal, String explanation) throws Exception {
        AtomicReference<String> answer = new AtomicReference<>("-" + refusal + "\r\n");
        try (Peer peer = new Peer(command -> answer(command, answer.get()));
                Received received = receive(peer, folder)) {
            received.awaitTold("refused", 2);
            assertThat(received.reported.get(0)).contains(explanation).contains(refusal.strip());
            assertThat(received.source.state()).isInstanceOf(SourceState.Connecting.class);
            answer.set(copy("abc", ""));
            received.awaitTold("arrived", 1);
        }
    }

    @Test
    void whoNeverReplicatesIsNotAskedAgain() throws Exception {
        try (Peer peer = new Peer(command -> answer(command, "-ERR unknown command 'PSYNC'\r\n"));
                Received received = receive(peer, folder)) {
            received.awaitTold("stopped", 1);
            assertThat(received.reported.get(0)).contains("replication is not available");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "HTTP/1.1 400 Bad Request\r\n",
                "+CONTINUE\r\n", // where nothing was to be continued
                "+FULLRESYNC x 1\r\n",
                "+FULLRESYNC " + ID + " 100\r\n$EOF:abc\r\n"
            })
    void whoIsNoServerIsNamedAndWritesNothing(String nonsense) throws Exception {
        AtomicReference<String> answer = new AtomicReference<>(nonsense);
        try (Peer peer = new Peer(command -> answer(command, answer.get()));
                Received received = receive(peer, folder)) {
            Received.until(
                    "it is told",
                    () -> received.reported.stream()
                            .anyMatch(text -> text.contains("the server replied to PSYNC with")
                                    || text.contains("no partial resync was requested")));
            answer.set(copy("abc", ""));
            received.awaitTold("arrived", 1);
            assertThat(received.current().endOffset()).isEqualTo(100);
        }
    }

    @Test
    void whoMayNotAskForTheRoleIsTakenToReadFromAPrimary() throws Exception {
        try (Peer peer = new Peer(command ->
                        command.equals("INFO replication") ? "-NOPERM no\r\n" : answer(command, copy("abc", "xy")));
                Received received = receive(peer, folder)) {
            received.awaitTold("arrived", 1);
            Received.until(
                    "acknowledgements",
                    () -> peer.heard.stream()
                                    .filter(command -> command.equals("REPLCONF ACK 0"))
                                    .count()
                            > 1);
        }
    }

    private static SourceSettings impatient() {
        return new SourceSettings(
                "received",
                false,
                Duration.ofMillis(50),
                Duration.ofMillis(400),
                Duration.ofMillis(10),
                Duration.ofMillis(100),
                System::currentTimeMillis,
                PsyncName.DEFAULT);
    }

    @Test
    void aSilentServerIsLeft() throws Exception {
        try (Peer peer = new Peer(command ->
                        answer(command, command.equals("PSYNC ? -1") ? copy("abc", "xy") : "+CONTINUE\r\n"));
                Received received = new Received(
                        Deployment.parse("redis://127.0.0.1"), peer::address, folder, Received.LARGE, impatient())) {
            received.awaitTold("continued", 2);
            assertThat(received.reported)
                    .anyMatch(text -> text.startsWith("disconnected")
                            && text.contains(peer.address() + " has sent no data for 400 ms"));
            assertThat(received.current().endOffset()).isEqualTo(102);
        }
    }

    @Test
    void aSnapshotOutlastsAShortOutage() throws Exception {
        try (Peer peer = new Peer(command -> answer(command, "+FULLRESYNC " + ID + " 100\r\n$10\r\nhalf"))) {
            PsyncSource.NodeSelector unreachable = new PsyncSource.NodeSelector() {
                @Override
                public NodeAddress get() {
                    return peer.address();
                }

                @Override
                public boolean isReachable(NodeAddress node) {
                    return !peer.heard.contains("PSYNC ? -1");
                }
            };
            try (Received received = new Received(
                    Deployment.parse("redis://127.0.0.1?keepAliveTimeout=300ms"),
                    unreachable,
                    folder,
                    Received.LARGE,
                    impatient())) {
                received.awaitTold("disconnected", 1);
                assertThat(received.reported)
                        .anyMatch(text -> text.contains(
                                "has sent no data for 300 ms, and is not responding on other connections either"));
            }
        }
    }

    @Test
    void whatCannotBeWrittenIsNotLost() throws Exception {
        String text = "x".repeat(10_000);
        AtomicInteger sent = new AtomicInteger();
        try (Peer peer = new Peer(command -> {
                    if (command.equals("PSYNC ? -1")) {
                        return answer(command, copy("abc", ""));
                    }
                    return command.startsWith("REPLCONF ACK") && sent.incrementAndGet() <= 20
                            ? text
                            : answer(command, "+CONTINUE\r\n");
                });
                Received received = new Received(
                        Deployment.parse("redis://127.0.0.1"),
                        peer::address,
                        folder,
                        new SpoolLimits(1 << 20, 20_000),
                        impatient())) {
            received.awaitTold("arrived", 1);
            Received.awaitSnapshotOnDisk(folder);
            Path generation = folder.resolve("generation-000001");
            Path aside = folder.resolve("aside");
            Files.move(generation, aside); // no file can be made there any more
            received.awaitTold("waiting", 1);
            assertThat(received.reported)
                    .anyMatch(reported ->
                            reported.matches(".*cannot write to the spool.*The spool directory /.*Free up space.*"));
            long end = received.current().endOffset();
            Files.move(aside, generation);
            Received.until("it goes on", () -> received.current().endOffset() > end);
            assertThat(peer.heard).contains("PSYNC " + ID + " " + (end + 1));
            assertThat(received.copies).hasSize(1);
        }
    }

    @Test
    void itGoesOnWithTheNodeThatItIsGiven() throws Exception {
        AtomicReference<@Nullable NodeAddress> node = new AtomicReference<>();
        try (Peer first = new Peer(command -> answer(command, copy("abc", "xy")));
                Peer second = new Peer(command -> answer(command, "+CONTINUE\r\nz"));
                Received received = receive(node::get, folder)) {
            Received.until("it waits for a node", () -> received.times("refused: no node") > 0);
            node.set(first.address());
            received.awaitTold("arrived", 1);
            node.set(second.address());
            received.source.reconnect(Message.verbatim("it is not a replica any more"));
            received.awaitTold("continued", 1);
            assertThat(second.heard).contains("PSYNC " + ID + " 103");
            assertThat(received.reported).anyMatch(text -> text.contains("it is not a replica any more"));
            received.source.close();
            assertThat(received.source.state()).isEqualTo(new SourceState.Stopped("the replication link was closed"));
        }
    }

    /** However a server's answer is damaged: a copy, a continuation, or a connection that ends; never a broken spool. */
    @Test
    void damagedAnswersNeverDamageTheSpool() throws IOException {
        Random random = new Random(9);
        String sound = "+FULLRESYNC " + ID + " 100\r\n$EOF:" + "m".repeat(39) + "n\r\nREDIS" + "m".repeat(39) + "n*1";
        List<String> errors = new ArrayList<>();
        for (int i = 0; i < 10_000; i++) {
            StringBuilder damaged = new StringBuilder(sound);
            for (int flips = 1 + random.nextInt(3); flips > 0; flips--) {
                int at = random.nextInt(damaged.length());
                damaged.setCharAt(at, (char) (damaged.charAt(at) ^ 1 << random.nextInt(8)));
            }
            AtomicInteger snapshot = new AtomicInteger();
            AtomicInteger ends = new AtomicInteger();
            try {
                new PsyncDecoder(new CountingIntake(snapshot, ends))
                        .feed(Unpooled.copiedBuffer(damaged, StandardCharsets.ISO_8859_1));
            } catch (OperatorNeededException e) {
                errors.add(String.valueOf(e.getMessage()));
            }
            assertThat(ends.get()).isLessThanOrEqualTo(1);
            assertThat(snapshot.get()).isLessThanOrEqualTo(sound.length());
        }
        assertThat(errors).hasSizeBetween(1000, 9999).allMatch(text -> text.startsWith("the server replied to PSYNC"));
    }

    /** What counts bytes of a snapshot, and how often it ended. */
    private record CountingIntake(AtomicInteger snapshot, AtomicInteger ends) implements PsyncDecoder.PsyncHandler {
        @Override
        public void onFullResync(String replicationId, long offset) {
            assertThat(replicationId).hasSize(40);
            assertThat(offset).isNotNegative();
        }

        @Override
        public void onSnapshotStart(long length) {
            assertThat(length).isGreaterThanOrEqualTo(-1);
        }

        @Override
        public void onSnapshotData(ByteBuf bytes) {
            snapshot.addAndGet(bytes.readableBytes());
        }

        @Override
        public void onSnapshotEnd() {
            ends.incrementAndGet();
        }

        @Override
        public void onContinue(String replicationId) {
            assertThat(replicationId).isIn("", ID);
        }

        @Override
        public void onStreamData(ByteBuf bytes) {
            assertThat(bytes.isReadable()).isTrue();
        }

        @Override
        public void onLegacySyncReply() {}

        @Override
        public void onRefused(String answer) {
            assertThat(answer).isNotEmpty();
        }
    }
}
