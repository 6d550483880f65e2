package dev.lockstep.topology;

import io.lettuce.core.SslVerifyMode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Lines for a shell that speak to a deployment's servers as this process does, ready to paste. They show no secret:
 * {@code redis-cli} takes the password from {@code REDISCLI_AUTH}.
 *
 * @param toNode how a line to a data node begins; its host follows
 * @param nodeOptions user and TLS for data nodes, with a blank before each
 * @param toSentinel as {@code toNode}, for sentinels
 * @param sentinelOptions as {@code nodeOptions}, for sentinels
 */
public record RedisCli(String toNode, String nodeOptions, String toSentinel, String sentinelOptions) {

    private static final String CALL = "redis-cli -h ";
    private static final Pattern CONTROL = Pattern.compile("\\p{Cntrl}");

    /** The pause between the resets of two sentinels: the first may need that long to find the others again. */
    private static final int RESET_SECONDS = 30;

    /** The lines for a deployment, with its users and TLS. */
    public static RedisCli of(Deployment deployment) {
        boolean secret = deployment.sentinelLogin().hasPassword();
        return new RedisCli(
                CALL,
                options(deployment.username(), deployment.tls()),
                (secret ? "REDISCLI_AUTH=\"$REDIS_SENTINEL_PASSWORD\" " : "") + CALL,
                options(deployment.sentinelUsername(), deployment.sentinelTls()));
    }

    private static String options(@Nullable String user, @Nullable Tls tls) {
        StringBuilder options = new StringBuilder();
        if (user != null) {
            options.append(" --user ").append(quoted(user));
        }
        if (tls != null) {
            options.append(" --tls").append(tls.verifyPeer() == SslVerifyMode.NONE ? " --insecure" : "");
            add(options, " --cacert ", tls.caFile());
            add(options, " --cert ", tls.certFile());
            add(options, " --key ", tls.certFile() == null ? null : tls.keyFile());
        }
        return options.toString();
    }

    private static void add(StringBuilder options, String name, @Nullable Path file) {
        if (file != null) {
            options.append(name).append(quoted(file.toString()));
        }
    }

    /** Quotes a word for a shell, if it needs quotes. */
    public static String quoted(String word) {
        if (word.matches("(?!=)[\\w@%+=:,./-]+")) { // zsh replaces =name by the path of a program
            return word;
        }
        // A terminal acts on a control character even between quotes.
        return "'"
                + CONTROL.matcher(word.replace("'", "'\\''"))
                        .replaceAll(found ->
                                Matcher.quoteReplacement(printed(found.group().charAt(0))))
                + "'";
    }

    /** Interrupts the quotes for a control character. A line break is lost this way: no form on one line keeps it in dash. */
    private static String printed(char control) {
        return "'\"$(printf '\\" + Integer.toOctalString(control) + "')\"'";
    }

    /** A command at a data node. */
    public String at(NodeAddress node, String command) {
        return toNode + quoted(node.host()) + " -p " + node.port() + nodeOptions + " " + command;
    }

    /** A command at a sentinel. */
    public String atSentinel(NodeAddress sentinel, String command) {
        return toSentinel + quoted(sentinel.host()) + " -p " + sentinel.port() + sentinelOptions + " " + command;
    }

    /** A {@code redis-cli --cluster} command, such as {@code fix} with the address of a node. */
    public String cluster(String order) {
        return "redis-cli --cluster " + order + nodeOptions;
    }

    /** Gives a setting of a data node the value that one of another node has, without showing it. */
    public String copySetting(NodeAddress from, String setting, NodeAddress to, String copy) {
        // Without the check of the name, a node that has died meanwhile would give the other one an empty value.
        return at(from, "CONFIG GET " + setting) + " | (read -r name && [ \"$name\" = " + setting
                + " ] && tr -d '\\n' | " + at(to, "-x CONFIG SET " + copy) + ")";
    }

    /** Has sentinels forget the servers that are gone for good, one after the other. */
    public List<String> forget(String name, Collection<NodeAddress> sentinels) {
        List<String> lines = new ArrayList<>();
        for (NodeAddress sentinel : sentinels) {
            String pause = lines.size() + 1 < sentinels.size() ? "; sleep " + RESET_SECONDS : "";
            lines.add(atSentinel(sentinel, "SENTINEL RESET " + quoted(name)) + pause);
        }
        return lines;
    }

    /** As {@link #forget(String, Collection)}, but each only while the primary answers: a sentinel finds the replicas through it alone. */
    public List<String> forget(String name, Collection<NodeAddress> sentinels, NodeAddress primary) {
        return forget(name, sentinels).stream()
                .map(reset -> at(primary, "INFO replication") + " | grep -q role:master && " + reset)
                .toList();
    }
}
