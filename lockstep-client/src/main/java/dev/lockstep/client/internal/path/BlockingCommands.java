package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Asks a server, once for each name, whether a command that the client does not know may block. Thread-safe. */
final class BlockingCommands {

    /** Far more than a server with modules has. */
    private static final int MOST_NAMES = 4096;

    private final CommandPath primary;
    private final Map<String, CompletableFuture<CommandTraits>> byName = new ConcurrentHashMap<>();

    BlockingCommands(CommandPath primary) {
        this.primary = primary;
    }

    /** Never fails. If no server answers, the command counts as a plain write. */
    CompletableFuture<CommandTraits> traitsOf(ProtocolKeyword type) {
        String name = type.toString().toUpperCase(Locale.ROOT);
        CompletableFuture<CommandTraits> known = byName.get(name);
        if (known != null) {
            return known;
        }
        if (byName.size() >= MOST_NAMES) {
            return CompletableFuture.completedFuture(CommandTraits.WRITE);
        }
        CompletableFuture<CommandTraits> traits = new CompletableFuture<>();
        known = byName.putIfAbsent(name, traits);
        if (known != null) {
            return known;
        }
        ask(name).whenComplete((info, failure) -> {
            if (failure != null && !isLasting(failure)) {
                byName.remove(name);
            }
            traits.complete(saysBlocking(info) ? CommandTraits.BLOCKING : CommandTraits.WRITE);
        });
        return traits;
    }

    private static boolean isLasting(Throwable failure) {
        return failure instanceof RedisCommandExecutionException
                && String.valueOf(failure.getMessage()).matches("(?s)(NOPERM|ERR) .*");
    }

    private CompletableFuture<List<Object>> ask(String name) {
        var question = new AsyncCommand<>(new Command<>(
                CommandType.COMMAND,
                new ArrayOutput<>(StringCodec.UTF8),
                new CommandArgs<>(StringCodec.UTF8).add("INFO").add(name)));
        primary.dispatchOrFail(question, Request.of(question), CommandTraits.of(question));
        return question;
    }

    /** Redis 6.2 has only the ACL category, and a module's command may have only the flag. */
    private static boolean saysBlocking(@Nullable Object info) {
        return info instanceof List<?> parts
                ? parts.stream().anyMatch(BlockingCommands::saysBlocking)
                : "blocking".equals(info) || "@blocking".equals(info);
    }
}
