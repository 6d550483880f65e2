package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.masterreplica.StatefulRedisMasterReplicaConnection;
import java.io.IOException;
import java.util.List;

/**
 * Benchmarks Lockstep's read-your-writes replica reads against plain Lettuce with {@link ReadFrom#REPLICA}, which may return stale data.
 * Nine of ten calls are reads. Also measures the primary's CPU time per call. Prints a Markdown table for each load.
 */
public final class SessionReads {

    private static final int WRITE_EVERY = 10;
    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("ops/s", 0, true), new ResultTable.Column("Primary CPU time (µs/op)", 2, true));

    private SessionReads() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(SessionReads.class, Options.roundSpecs(9, 1_000, 4), arguments);
        Servers servers = new Servers(0, 2);
        try (RedisClient client = RedisClient.create();
                LocalDeployment redis = servers.start();
                Lockstep cache = Lockstep.connect(redis.uri());
                StatefulRedisMasterReplicaConnection<String, String> replicas =
                        MasterReplica.connect(client, StringCodec.UTF8, RedisURI.create(redis.uri()));
                StatefulRedisMasterReplicaConnection<String, String> primary =
                        MasterReplica.connect(client, StringCodec.UTF8, RedisURI.create(redis.uri()))) {
            replicas.setReadFrom(ReadFrom.REPLICA);
            primary.setReadFrom(ReadFrom.MASTER);
            Results results = new Results(
                    "session-reads",
                    "90% GET and 10% SET, values of 100 bytes, 10,000 keys; " + redis.serverVersion() + ", " + servers,
                    options,
                    System.out);
            List<Contender> contenders = List.of(
                    LettuceCalls.contender("Lockstep, replica()", cache.replica()),
                    LettuceCalls.contender("Lettuce, ReadFrom.REPLICA", replicas.sync(), replicas.async()),
                    LettuceCalls.contender("Lockstep, session()", cache.session()),
                    LettuceCalls.contender("Lettuce, primary only", primary.sync(), primary.async()),
                    LettuceCalls.contender("Lockstep, primary()", cache.primary()));
            Keys.fill(contenders.getFirst());
            RoundRunner load = new RoundRunner(options.number("--millis"));
            for (LoadShape shape : LoadShape.ALL) {
                LoadShape readHeavy = shape.writingEvery(WRITE_EVERY);
                results.compare(
                        shape.name(),
                        COLUMNS,
                        contenders,
                        Contender::name,
                        contender -> measureRound(load, contender, readHeavy, redis.primary()));
            }
            results.write();
        }
    }

    private static double[] measureRound(RoundRunner load, Contender contender, LoadShape shape, LocalServer primary)
            throws InterruptedException {
        double cpuBeforeSeconds = ServerCounters.of(primary).cpuSeconds();
        RoundResult round = load.run(contender, shape);
        double cpuMicros = (ServerCounters.of(primary).cpuSeconds() - cpuBeforeSeconds) * 1e6;
        return new double[] {round.perSecond(), cpuMicros / round.operations()};
    }
}
