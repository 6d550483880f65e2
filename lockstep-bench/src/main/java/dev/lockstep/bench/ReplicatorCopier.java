package dev.lockstep.bench;

import com.moilioncircle.redis.replicator.Configuration;
import com.moilioncircle.redis.replicator.RedisReplicator;
import com.moilioncircle.redis.replicator.Replicator;
import com.moilioncircle.redis.replicator.event.Event;
import com.moilioncircle.redis.replicator.event.PostRdbSyncEvent;
import com.moilioncircle.redis.replicator.rdb.dump.DumpRdbVisitor;
import com.moilioncircle.redis.replicator.rdb.dump.datatype.DumpKeyValuePair;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Response;
import redis.clients.jedis.params.RestoreParams;

/**
 * A process that copies one server to another as a user of redis-replicator would. The library turns each value into a payload, and a
 * Jedis pipeline sends it with RESTORE. The process ends after the snapshot. Arguments: the two ports.
 */
final class ReplicatorCopier {

    private static final int PIPELINE_SIZE = 1_000;

    private final Replicator source;
    private final Pipeline target;
    private final List<Response<String>> sent = new ArrayList<>();

    private ReplicatorCopier(Replicator source, Pipeline target) {
        this.source = source;
        this.target = target;
    }

    public static void main(String... ports) throws IOException {
        long startMillis = System.currentTimeMillis();
        try (Jedis jedis = new Jedis("127.0.0.1", Integer.parseInt(ports[1]), 60_000);
                Replicator source =
                        new RedisReplicator("127.0.0.1", Integer.parseInt(ports[0]), Configuration.defaultSetting())) {
            source.setRdbVisitor(new DumpRdbVisitor(source));
            ReplicatorCopier copier = new ReplicatorCopier(source, jedis.pipelined());
            source.addEventListener((replicator, event) -> copier.onEvent(event));
            source.open();
            System.out.println(ProcessUsage.since(startMillis));
        }
    }

    private void onEvent(Event event) {
        if (event instanceof DumpKeyValuePair pair) {
            Long expiresAtMillis = pair.getExpiredMs();
            RestoreParams params = RestoreParams.restoreParams().replace();
            sent.add(target.restore(
                    pair.getKey(),
                    expiresAtMillis == null ? 0 : expiresAtMillis,
                    pair.getValue(),
                    expiresAtMillis == null ? params : params.absTtl()));
            if (sent.size() == PIPELINE_SIZE) {
                sync();
            }
        } else if (event instanceof PostRdbSyncEvent) {
            sync();
            try {
                source.close();
            } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        }
    }

    private void sync() {
        target.sync();
        sent.forEach(Response::get); // throws if the target refused a command
        sent.clear();
    }
}
