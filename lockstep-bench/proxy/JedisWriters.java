import java.util.Set;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisPool;
import redis.clients.jedis.JedisSentinelPool;
import redis.clients.jedis.JedisPoolConfig;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.util.Pool;

/** The Jedis clients of failovers.py, one for each port. The first port is a sentinel's. Prints a line for each call. */
public final class JedisWriters {
    private static final int TIMEOUT_MILLIS = 70_000;

    public static void main(String[] ports) {
        for (String port : ports) {
            Pool<Jedis> pool = port.equals(ports[0])
                    ? new JedisSentinelPool("mymaster", Set.of("127.0.0.1:" + port), new JedisPoolConfig(), TIMEOUT_MILLIS)
                    : new JedisPool(new JedisPoolConfig(), "127.0.0.1", Integer.parseInt(port), TIMEOUT_MILLIS);
            new Thread(() -> write(pool, "Jedis:" + port)).start();
        }
    }

    private static void write(Pool<Jedis> pool, String key) {
        for (int number = 0; ; number++) {
            boolean acknowledged = false;
            try (Jedis jedis = pool.getResource()) {
                acknowledged = jedis.rpush(key, Integer.toString(number)) > 0;
            } catch (JedisException e) {
                // The line below reports it.
            }
            System.out.println(key + " " + acknowledged + " " + System.currentTimeMillis());
            try {
                Thread.sleep(50);
            } catch (InterruptedException e) {
                return;
            }
        }
    }
}
