package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.FuzzTarget;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.backup.load.OfflineChecks;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.ByteArrayCodec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/** A snapshot is searched for damage. Then each value before the damage is brought into each form that a load may send. */
final class SnapshotFuzz {

    private static final List<RdbFormat> FORMATS =
            Stream.of(9, 10, 12, 17, 80, 82).map(RdbFormat::new).toList();

    /** A few bytes of a bitmap can stand for a long string. */
    private static final int MOST_WRITTEN = 1 << 20;

    private SnapshotFuzz() {}

    static FuzzTarget snapshots() {
        return new FuzzTarget(SnapshotFuzz::seeds, SnapshotFuzz::read);
    }

    private static void read(byte[] input, Path folder) throws Exception {
        try (VerifiedServerData data = FuzzTarget.read(folder.resolve("dump.rdb"), input)) {
            OfflineChecks.refusal(data);
            VerifiedFile file = data.files().get(0);
            if (!file.hasSnapshot()) {
                return;
            }
            RdbSplitter splitter = new RdbSplitter(file.snapshot());
            long keys = 0;
            for (RdbSplitter.Item item = splitter.next(); item != RdbSplitter.Item.END; item = splitter.next()) {
                keys += item == RdbSplitter.Item.KEY ? 1 : 0;
                for (RdbFormat target : FORMATS) {
                    try {
                        send(splitter.value(), target);
                    } catch (OperatorNeededException e) {
                        // a load adds the file and the key
                    }
                }
            }
            assertThat(keys).isEqualTo(data.keyCount());
        }
    }

    private static void send(RawValue value, RdbFormat target) throws Exception {
        if (value.type() == RdbType.FUNCTION) {
            LibraryPayload.code(value);
            return;
        }
        value.moduleType();
        ConvertedValue plain = value.conversion(target, EnumSet.allOf(Loss.class));
        for (ConvertedValue form : Stream.of(plain, graced(plain)).distinct().toList()) {
            if (form.length() < MOST_WRITTEN) {
                long[] written = {0};
                form.writeTo((bytes, length) -> written[0] += length);
                assertThat(written[0]).isEqualTo(form.length());
                form.buildByCommands(new byte[1], MOST_WRITTEN, words -> {});
            }
        }
    }

    private static ConvertedValue graced(ConvertedValue plain) throws Exception {
        try {
            return plain.withFieldGrace(ProvisionalTimes.ofFields());
        } catch (RdbDamageException e) {
            return plain; // SnapshotInspector refuses it with its key
        }
    }

    /** One value each, and no checksum, which would refuse every change. */
    private static List<byte[]> seeds() {
        List<byte[]> seeds = new ArrayList<>();
        List<byte[]> keys = new ArrayList<>(List.of(MadeSnapshots.templates(), MadeSnapshots.blessed()));
        keys.add(MadeSnapshots.bitmap());
        Stream.of(23, 24, 28, 34, 35, 243).map(MadeSnapshots::key).forEach(keys::add);
        // A zipmap, and a ziplist as a list, a sorted set and a hash: no server of the tests writes them.
        keys.add(HexFormat.of().parseHex("09016b07010161010062ff"));
        for (String type : List.of("0a", "0c", "0d")) {
            keys.add(HexFormat.of().parseHex(type + "016b10100000000d000000020000016103f2ff"));
        }
        keys.addAll(keysOfAServer());
        for (String magic : List.of("REDIS0017", "VALKEY082")) {
            keys.forEach(key -> seeds.add(RdbBytes.of(magic).raw(key).endWithoutChecksum()));
        }
        FORMATS.forEach(format -> seeds.add(new RdbSamples(1, 2, 5).snapshot(format, false)));
        return seeds;
    }

    private static List<byte[]> keysOfAServer() {
        try (LocalDeployment server = LocalRedis.standalone()
                        .config("enable-debug-command", "yes")
                        .start();
                RedisClient client = RedisClient.create(server.uri())) {
            RedisCommands<byte[], byte[]> redis =
                    client.connect(ByteArrayCodec.INSTANCE).sync();
            new EveryEncoding(redis, !server.serverVersion().contains("7.0.")).write();
            return redis.keys("[^m]*").stream()
                    .map(redis::dump)
                    .filter(payload -> payload.length < 8192)
                    .map(payload -> new RdbBytes()
                            .octets(payload[0])
                            .string("k")
                            .raw(Arrays.copyOfRange(payload, 1, payload.length - RestorePayload.FOOTER_BYTES))
                            .bytes())
                    .toList();
        }
    }
}
