package dev.lockstep.sync;

import static dev.lockstep.format.internal.command.CommandText.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.CommandText;
import dev.lockstep.format.internal.command.KeyPositions;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.RespSocket;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.copy.preflight.RequiredCommands;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** {@link ReplicatedCommand} beside what a server says of its own commands. */
@Execution(ExecutionMode.SAME_THREAD)
class CommandTableIT {

    private static LocalDeployment redis;
    private static RespSocket server;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        server = new RespSocket(redis.primary().port());
    }

    @AfterAll
    static void stop() {
        server.close();
        redis.close();
    }

    @Test
    void every_write_of_the_server_is_known() {
        Releases.assumeRedis7("6.2 lists XGROUP without its subcommands");
        Set<String> unknown = new TreeSet<>(writes());
        unknown.removeIf(name -> ReplicatedCommand.of(words(name)) != null);

        assertThat(unknown).isEmpty();
        assertThat(writes()).hasSizeGreaterThan(100);
    }

    @Test
    void every_write_with_keys_has_an_example_that_is_held_against_the_server() {
        Set<String> examples = new HashSet<>();
        RequiredCommands.WRITES
                .lines()
                .forEach(line -> examples.add(Objects.requireNonNull(ReplicatedCommand.of(words(line)))
                        .commandName()));
        Set<String> sent = Arrays.stream(ReplicatedCommand.values())
                .filter(command -> command.keyPositions() != KeyPositions.NONE)
                .filter(command -> command != ReplicatedCommand.BITCONVERT && command != ReplicatedCommand.BITROAROP)
                .map(ReplicatedCommand::commandName)
                .collect(Collectors.toSet());

        assertThat(examples).isEqualTo(sent);
    }

    @Test
    void the_keys_are_where_the_server_finds_them() {
        Releases.assumeRedis7("6.2 refuses the examples that have newer options");
        List<String> wrong = new ArrayList<>();
        int compared = 0;
        for (String line : RequiredCommands.WRITES.lines().toList()) {
            RespCommand example = words(line);
            ReplicatedCommand command = Objects.requireNonNull(ReplicatedCommand.of(example));
            if (((List<?>) Objects.requireNonNull(server.ok("COMMAND", "INFO", example.text(0)))).get(0) == null) {
                continue;
            }
            String known = CommandText.at(example, command.keyPositions().indexesIn(example));
            String reported = getKeys(line);
            if (!known.equals(reported)) {
                wrong.add(line + ": " + known + ", and the server says " + reported);
            }
            compared++;
        }

        assertThat(wrong).isEmpty();
        assertThat(compared).isGreaterThan(90);
    }

    private static String getKeys(String line) {
        Object reply = server.call(words("COMMAND GETKEYS " + line));
        assertThat(reply).as(line).isInstanceOf(List.class);
        return ((List<?>) Objects.requireNonNull(reply))
                .stream().map(CommandTableIT::string).collect(Collectors.joining(" "));
    }

    /** The names of the commands that the server flags as writes, subcommands with a space before them. */
    private static Set<String> writes() {
        Set<String> names = new TreeSet<>();
        for (Object command : (List<?>) Objects.requireNonNull(server.ok("COMMAND"))) {
            addWrites((List<?>) command, names);
        }
        return names;
    }

    private static void addWrites(List<?> command, Set<String> names) {
        if (((List<?>) command.get(2)).contains("write")) {
            names.add(string(command.get(0)).toUpperCase(Locale.ROOT).replace('|', ' '));
        }
        if (command.size() > 9) {
            ((List<?>) command.get(9)).forEach(subcommand -> addWrites((List<?>) subcommand, names));
        }
    }

    private static String string(Object reply) {
        return reply instanceof byte[] bytes ? new String(bytes, StandardCharsets.UTF_8) : String.valueOf(reply);
    }
}
