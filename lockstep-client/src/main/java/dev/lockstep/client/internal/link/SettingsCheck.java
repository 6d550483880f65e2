package dev.lockstep.client.internal.link;

import dev.lockstep.client.UnsafeSetting;
import dev.lockstep.client.internal.runtime.Events;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.MapOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks each server process once for settings under which its replication offset misrepresents its data. Thread-safe. */
final class SettingsCheck {
    /* With "repl-diskless-load flush-before-load", a replica whose full sync breaks off has lost its data, but reports its old offset.
     * With "replica-ignore-maxmemory no", a replica evicts keys that its primary still has at the same offset. */

    private static final Logger log = LoggerFactory.getLogger(SettingsCheck.class);

    private record Rule(String name, String unsafeValue, String consequence) {}

    private static final List<Rule> RULES = List.of(
            new Rule(
                    "repl-diskless-load",
                    "flush-before-load",
                    "a replica is empty after an interrupted full resync, but still reports its old offset, so reads"
                            + " can miss existing keys. Change the setting to disabled or swapdb"),
            new Rule(
                    "replica-ignore-maxmemory",
                    "no",
                    "a replica evicts keys that its primary still has, so reads can miss existing keys. Change the"
                            + " setting to yes"));

    private final Events events;
    private final Set<String> checkedServers = ConcurrentHashMap.newKeySet();

    SettingsCheck(Events events) {
        this.events = events;
    }

    void checkOnce(NodeLink link) {
        if (checkedServers.add(Objects.requireNonNullElse(link.identity.runId(), link.identity.serverId()))) {
            RULES.forEach(rule -> link.send(configGet(rule), attempt -> evaluate(rule, attempt)));
        }
    }

    private static Command<String, String, Map<String, String>> configGet(Rule rule) {
        return new Command<>(
                CommandType.CONFIG,
                new MapOutput<>(StringCodec.UTF8),
                new CommandArgs<>(StringCodec.UTF8).add("GET").add(rule.name()));
    }

    private void evaluate(Rule rule, Attempt attempt) {
        if (attempt.error() != null) {
            log.debug("Cannot check the setting {} on {}: {}", rule.name(), attempt.link, attempt.error());
        } else if (attempt.getOutput().get() instanceof Map<?, ?> settings
                && rule.unsafeValue().equals(settings.get(rule.name()))) {
            events.onUnsafeSetting(
                    new UnsafeSetting(attempt.link.address, rule.name(), rule.unsafeValue(), rule.consequence()));
        }
    }
}
