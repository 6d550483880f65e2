package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether a command that the client does not know, such as a module's, only reads or may block. It gets the flags from
 * {@code COMMAND INFO}, and caches them by command name. Thread-safe.
 */
public final class CommandLookup {

    /** Limits the cache. Even a server with modules has far fewer commands. */
    private static final int MAX_NAMES = 4096;

    /** The flags of one command. The names of subcommands are in upper case. */
    record Flags(boolean readOnly, boolean blocking, Set<String> readOnlySubcommands) {

        private static final Flags NONE = new Flags(false, false, Set.of());
        private static final int FLAGS_INDEX = 2;
        private static final int SUBCOMMANDS_INDEX = 9;

        private static Flags parse(@Nullable List<?> reply) {
            List<?> command = listAt(reply, 0);
            Set<String> subcommands = new HashSet<>();
            for (Object entry : listAt(command, SUBCOMMANDS_INDEX)) {
                if (entry instanceof List<?> subcommand && isReadOnly(subcommand)) {
                    String name = String.valueOf(subcommand.getFirst()); // "container|subcommand"
                    subcommands.add(name.substring(name.indexOf('|') + 1).toUpperCase(Locale.ROOT));
                }
            }
            return new Flags(isReadOnly(command), isBlocking(command), subcommands);
        }

        private static List<?> listAt(@Nullable List<?> parent, int index) {
            return parent != null && index < parent.size() && parent.get(index) instanceof List<?> list
                    ? list
                    : List.of();
        }

        private static boolean isReadOnly(List<?> command) {
            List<?> flags = listAt(command, FLAGS_INDEX);
            return flags.contains("readonly")
                    && !flags.contains("write")
                    && listAt(command, SUBCOMMANDS_INDEX).isEmpty();
        }

        /** Redis 6.2 has only the ACL category, and a module's command may have only the flag. */
        private static boolean isBlocking(@Nullable Object info) {
            return info instanceof List<?> parts
                    ? parts.stream().anyMatch(Flags::isBlocking)
                    : "blocking".equals(info) || "@blocking".equals(info);
        }

        CommandTraits traits(EncodedRequest request) {
            List<String> arguments = readOnlySubcommands.isEmpty() ? List.of() : request.argumentStrings();
            boolean subcommandReads = !arguments.isEmpty()
                    && readOnlySubcommands.contains(arguments.getFirst().toUpperCase(Locale.ROOT));
            return CommandTraits.ofFlags(readOnly || subcommandReads, blocking);
        }

        void applyTo(Call call) {
            if (!traits(call.request).isWrite()) {
                call.markReadOnly();
            }
        }
    }

    private final CallDispatcher primaryDispatcher;
    private final Map<String, Flags> cache = new ConcurrentHashMap<>();
    private final Map<String, CompletableFuture<Flags>> inFlight = new ConcurrentSkipListMap<>(); // lock-free

    CommandLookup(CallDispatcher primaryDispatcher) {
        this.primaryDispatcher = primaryDispatcher;
    }

    /** Asks any primary. Concurrent callers share one request. Never fails. */
    CompletableFuture<CommandTraits> traitsOf(ProtocolKeyword type, EncodedRequest request) {
        return flagsOf(
                        type,
                        inFlight,
                        info -> primaryDispatcher.dispatchOrFail(info, EncodedRequest.of(info), CommandTraits.of(info)))
                .thenApply(flags -> flags.traits(request));
    }

    /**
     * Marks the call of an unknown command as read-only if the server says so. Must run before the call is submitted: the lookup uses the
     * same connection, so its reply arrives before the call's.
     */
    public void classify(Call call) {
        if (!call.traits.isKnown()) {
            flagsOf(
                            call.command.getType(),
                            new ConcurrentHashMap<>(),
                            info -> primaryDispatcher.submit(
                                    primaryDispatcher.newCall(
                                            info, EncodedRequest.of(info), CommandTraits.of(info), call.slot),
                                    null))
                    .thenAccept(flags -> flags.applyTo(call));
        }
    }

    /**
     * Returns the command's flags from the cache, or sends {@code COMMAND INFO} through {@code sender}. The future never fails: if the
     * server does not answer, the command has no flags, and so counts as a write.
     *
     * @param pending the unanswered lookups of this sender, by command name
     */
    @SuppressWarnings("ReferenceEquality")
    CompletableFuture<Flags> flagsOf(
            ProtocolKeyword type,
            Map<String, CompletableFuture<Flags>> pending,
            Consumer<RedisCommand<?, ?, ?>> sender) {
        String name = CommandNames.of(type);
        Flags cached = cache.get(name);
        if (cached != null || cache.size() >= MAX_NAMES) {
            return CompletableFuture.completedFuture(cached != null ? cached : Flags.NONE);
        }
        CompletableFuture<Flags> result = new CompletableFuture<>();
        // The reply to a pending lookup may have arrived since the cache was read.
        CompletableFuture<Flags> shared = pending.computeIfAbsent(name, _ -> cache.containsKey(name) ? null : result);
        if (shared != result) {
            // Either another lookup is in flight and is shared, or (null) the flags are cached by now.
            return shared != null ? shared : flagsOf(type, pending, sender);
        }
        var info = new AsyncCommand<>(new Command<>(
                CommandType.COMMAND,
                new ArrayOutput<>(StringCodec.UTF8),
                new CommandArgs<>(StringCodec.UTF8).add("INFO").add(name)));
        info.whenComplete((reply, failure) -> {
            Flags flags = Flags.parse(reply);
            if (failure == null || isPermanent(failure)) {
                cache.put(name, flags);
            }
            pending.remove(name);
            result.complete(flags);
        });
        sender.accept(info);
        return result;
    }

    private static boolean isPermanent(Throwable failure) {
        return failure instanceof RedisCommandExecutionException
                && String.valueOf(failure.getMessage()).matches("(?s)(NOPERM|ERR) .*");
    }
}
