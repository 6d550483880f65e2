package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;

/**
 * Records which of the health check's queries failed at one server.
 *
 * @param where the server
 * @param errors the reason for each failed query
 */
record QueryStatus(Location where, Map<Query, Message> errors) {

    QueryStatus {
        errors = errors.isEmpty() ? Map.of() : new EnumMap<>(errors);
    }

    static QueryStatus allFailed(Location where, Message reason) {
        Map<Query, Message> errors = new EnumMap<>(Query.class);
        EnumSet.allOf(Query.class).forEach(query -> errors.put(query, reason));
        return new QueryStatus(where, errors);
    }

    boolean hasAllFailed() {
        return errors.size() == Query.values().length;
    }

    boolean hasSucceeded(Set<Query> queries) {
        return queries.stream().noneMatch(errors::containsKey);
    }
}
