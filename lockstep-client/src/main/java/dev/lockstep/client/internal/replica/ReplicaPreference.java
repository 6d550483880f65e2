package dev.lockstep.client.internal.replica;

import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisURI;
import io.lettuce.core.models.role.RedisNodeDescription;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Selects the replicas that a read tries first, by subnet, host pattern, zone or latency. Each replica is represented by its connection, a
 * {@link ReplicaLane}. Immutable.
 */
public final class ReplicaPreference {

    public static final ReplicaPreference NONE = new ReplicaPreference(lanes -> lanes, false);

    private static final Logger log = LoggerFactory.getLogger(ReplicaPreference.class);
    private static final String EXPECTED =
            "expected a value such as 'subnet:10.0.1.0/24,10.0.2.0/24', 'regex:.*eu-west-1a.*', 'zone:eu-west-1a'"
                    + " or 'lowest-latency'";

    /** Replicas that are about equally near share the load. */
    private static final long LATENCY_TOLERANCE_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    private final UnaryOperator<List<ReplicaLane>> selector;
    private final boolean needsMeasurements;

    private ReplicaPreference(UnaryOperator<List<ReplicaLane>> selector, boolean needsMeasurements) {
        this.selector = selector;
        this.needsMeasurements = needsMeasurements;
    }

    /** @throws IllegalArgumentException if the text has none of the forms that the message names */
    public static ReplicaPreference parse(String text) {
        String[] parts = text.split(":", 2);
        String kind = parts[0].replaceAll("[-_\\s]", "").toLowerCase(Locale.ROOT);
        String value = parts.length < 2 ? "" : parts[1].strip();
        String problem = "";
        try {
            switch (value.isEmpty() ? kind : kind + ":") {
                case "lowestlatency" -> {
                    return of(ReadFrom.LOWEST_LATENCY);
                }
                case "subnet:" -> {
                    return of(ReadFrom.subnet(value.split("\\s*,\\s*", 0)));
                }
                case "regex:" -> {
                    return of(ReadFrom.regex(Pattern.compile(value)));
                }
                case "zone:" -> {
                    return new ReplicaPreference(
                            lanes -> lanes.stream()
                                    .filter(lane -> value.equals(lane.zone()))
                                    .toList(),
                            true);
                }
                default -> {}
            }
        } catch (IllegalArgumentException e) {
            problem = " (" + String.valueOf(e.getMessage()).lines().findFirst().orElse("") + ")";
        }
        throw new IllegalArgumentException("Invalid replica preference '" + text + "'" + problem + "; " + EXPECTED);
    }

    public static ReplicaPreference of(ReadFrom readFrom) {
        return readFrom.equals(ReadFrom.LOWEST_LATENCY)
                ? new ReplicaPreference(ReplicaPreference::nearest, true)
                : new ReplicaPreference(lanes -> selectedBy(readFrom, lanes), false);
    }

    boolean needsMeasurements() {
        return needsMeasurements;
    }

    List<ReplicaLane> select(List<ReplicaLane> lanes) {
        return lanes.isEmpty() ? lanes : selector.apply(lanes);
    }

    private static List<ReplicaLane> nearest(List<ReplicaLane> lanes) {
        long minNanos =
                lanes.stream().mapToLong(ReplicaLane::roundTripNanos).min().orElseThrow();
        return lanes.stream()
                .filter(lane -> lane.roundTripNanos() - minNanos <= LATENCY_TOLERANCE_NANOS + minNanos / 4)
                .toList();
    }

    private static List<ReplicaLane> selectedBy(ReadFrom readFrom, List<ReplicaLane> lanes) {
        try {
            List<RedisNodeDescription> selected = readFrom.select(new Candidates(
                    lanes.stream().<RedisNodeDescription>map(Candidate::new).toList()));
            return lanes.stream()
                    .filter(lane -> selected.contains(new Candidate(lane)))
                    .toList();
        } catch (RuntimeException e) { // an application's own ReadFrom may expect a primary, or Lettuce's node classes
            log.warn(
                    "Replica selector {} failed, so reads use all replicas: {}",
                    readFrom.getClass().getName(),
                    e.toString());
            return lanes;
        }
    }

    private record Candidate(ReplicaLane lane) implements RedisNodeDescription {
        @Override
        public RedisURI getUri() {
            return RedisURI.create(lane.address.host(), lane.address.port());
        }

        @Override
        public Role getRole() {
            return Role.REPLICA;
        }
    }

    private record Candidates(List<RedisNodeDescription> nodes) implements ReadFrom.Nodes {
        @Override
        public List<RedisNodeDescription> getNodes() {
            return nodes;
        }

        @Override
        public Iterator<RedisNodeDescription> iterator() {
            return nodes.iterator();
        }
    }
}
