package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds out whether the target has some commands and permits them, without running any. Confined to one thread. */
final class TargetRights {

    /* A server checks a command's name, words and permissions when it queues it in a transaction. That needs no right of its own, and
     * works before Redis 7.0 too. The transaction ends with its connection. ACL DRYRUN serves a user who may not begin one. */

    /** The queue counts for the server's client-query-buffer-limit, which is at least 1 MB. */
    private static final int QUEUE_BYTES = 256 << 10;

    private static final int LONGEST_WORD = 4 << 10;
    private static final CommandWords MULTI = CommandWords.of("MULTI");

    private static final Pattern REFUSAL = Pattern.compile(
            "^NOPERM|no permissions|unknown (sub)?command|not found|wrong number of arguments",
            Pattern.CASE_INSENSITIVE);

    private final CopyContext context;
    private final Map<TargetNode, Node> nodes = new HashMap<>();

    TargetRights(TargetNodes primaries, CopyContext context) throws RetryLaterException, InterruptedException {
        this.context = context;
        for (TargetNode primary : primaries.all()) {
            nodes.put(primary, new Node(primary));
        }
    }

    /** A server that does not know a command repeats its first words, which may be secret. */
    static String withoutArguments(Reply.Failure failure) {
        return failure.text().replaceFirst("(?s),? with args beginning with.*", "");
    }

    /** Notes a command that the load will send. This or a later call throws if the node refuses it. */
    void need(TargetNode primary, CommandWords words) throws RetryLaterException, InterruptedException {
        Objects.requireNonNull(nodes.get(primary)).need(words);
    }

    /** Notes a command that every primary may be sent. */
    void need(String... words) throws RetryLaterException, InterruptedException {
        for (Node node : nodes.values()) {
            node.need(CommandWords.of(words));
        }
    }

    /** Whether no primary is known to refuse a command. */
    boolean permit(String... words) throws RetryLaterException, InterruptedException {
        for (Node node : nodes.values()) {
            if (node.refusals(List.of(CommandWords.of(words))).get(0) != null) {
                return false;
            }
        }
        return true;
    }

    /** @throws OperatorNeededException names the commands that a primary refuses */
    void end() throws RetryLaterException, InterruptedException {
        for (Node node : nodes.values()) {
            node.tryAll();
        }
    }

    private final class Node {
        private final TargetNode primary;
        private final Set<String> tried = new HashSet<>();
        private final List<CommandWords> waiting = new ArrayList<>();
        private final @Nullable String transactionRefusal;
        private final @Nullable String user;
        private final boolean hasAllKeys;
        private long bytes;

        Node(TargetNode primary) throws RetryLaterException, InterruptedException {
            this.primary = primary;
            try (TargetNode separate = context.connectExtra(primary)) {
                Reply reply = separate.connection().askOrError(MULTI);
                if (!(reply instanceof Reply.Failure)) {
                    reply = separate.connection().askOrError("EXEC");
                }
                transactionRefusal = reply instanceof Reply.Failure failure ? withoutArguments(failure) : null;
            }
            user = transactionRefusal == null
                    ? null
                    : primary.connection().askOrError("ACL", "WHOAMI").string();
            hasAllKeys =
                    refusals(List.of(CommandWords.of("INCR", "\u0001"), CommandWords.of("INCR", "~any key~"))).stream()
                            .allMatch(Objects::isNull);
        }

        void need(CommandWords words) throws RetryLaterException, InterruptedException {
            String name = words.name();
            if (name.equals("MULTI")) {
                if (transactionRefusal != null) {
                    throw refused(Map.of("MULTI and EXEC", transactionRefusal));
                }
                return;
            }
            boolean isSelect = name.equals("SELECT");
            boolean isNew = tried.add(isSelect || name.equals("XGROUP") ? name + " " + words.text(1) : name);
            if (isNew || (!hasAllKeys && !isSelect)) {
                byte[][] brief = new byte[words.count()][];
                for (int i = 0; i < brief.length; i++) {
                    brief[i] = new byte[Math.min(LONGEST_WORD, words.view(i).remaining())];
                    words.view(i).get(brief[i]);
                    bytes += 32 + brief[i].length;
                }
                waiting.add(CommandWords.of(brief));
            }
            if (bytes > QUEUE_BYTES) {
                tryAll();
            }
        }

        void tryAll() throws RetryLaterException, InterruptedException {
            if (waiting.isEmpty()) {
                return;
            }
            Map<String, String> refused = new LinkedHashMap<>();
            List<@Nullable String> refusals = refusals(waiting);
            for (int i = 0; i < waiting.size(); i++) {
                String why = refusals.get(i);
                if (why != null) {
                    refused.putIfAbsent(waiting.get(i).name(), why);
                }
            }
            if (!refused.isEmpty()) {
                throw refused(refused);
            }
            waiting.clear();
            bytes = 0;
        }

        private OperatorNeededException refused(Map<String, String> commands) {
            return new OperatorNeededException(
                    "The load needs " + String.join(", ", commands.keySet()) + ", and " + primary.node()
                            + " refuses that: " + commands.values().iterator().next()
                            + ". Grant its user these commands and their keys, or choose a target that has not renamed them");
        }

        /** For each command, why the node refuses it; null if it does not, or if that cannot be found out. */
        List<@Nullable String> refusals(List<CommandWords> commands) throws RetryLaterException, InterruptedException {
            List<Reply> replies = transactionRefusal == null ? queued(commands) : dryRuns(commands);
            if (replies.isEmpty()) {
                context.leftOut()
                        .accept("It could not be checked whether " + primary.node()
                                + " permits the commands of the load. Its user needs +multi +exec for that");
            }
            List<@Nullable String> refusals = new ArrayList<>();
            for (int i = 0; i < commands.size(); i++) {
                String text = replies.isEmpty()
                        ? ""
                        : replies.get(i) instanceof Reply.Failure failure
                                ? withoutArguments(failure)
                                : String.valueOf(replies.get(i).string());
                refusals.add(REFUSAL.matcher(text).find() ? text : null);
            }
            return refusals;
        }

        private List<Reply> queued(List<CommandWords> commands) throws RetryLaterException, InterruptedException {
            try (TargetNode separate = context.connectExtra(primary)) {
                // Nothing is sent to a proxy that would run it at once.
                boolean queues = separate.connection().askOrError(MULTI) instanceof Reply.Status
                        && "QUEUED"
                                .equals(separate.connection()
                                        .askOrError("INFO", "server")
                                        .string());
                return queues ? separate.connection().askAll(commands) : List.of();
            }
        }

        private List<Reply> dryRuns(List<CommandWords> commands) throws RetryLaterException, InterruptedException {
            if (user == null
                    || !"OK"
                            .equals(primary.connection()
                                    .askOrError("ACL", "DRYRUN", user, "PING")
                                    .string())) {
                return List.of();
            }
            String name = user;
            return primary.connection()
                    .askAll(commands.stream()
                            .map(command -> command.prefixedWith("ACL", "DRYRUN", name))
                            .toList());
        }
    }
}
