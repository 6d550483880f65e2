package dev.lockstep.topology.internal;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Builds {@code redis-cli} command lines for users to paste, with a deployment's user and TLS options. It runs nothing.
 * The lines contain no secrets: {@code redis-cli} takes the password from {@code REDISCLI_AUTH}.
 *
 * @param toNode the start of a command line for a data node, up to the host
 * @param nodeOptions the user and TLS options for data nodes, each with a leading space
 * @param toSentinel as {@code toNode}, for sentinels
 * @param sentinelOptions as {@code nodeOptions}, for sentinels
 */
public record RedisCli(String toNode, String nodeOptions, String toSentinel, String sentinelOptions) {

    private static final String COMMAND_PREFIX = "redis-cli -h ";
    private static final Pattern CONTROL_CHARACTER = Pattern.compile("\\p{Cntrl}");

    /** The pause between the resets of two sentinels: the first may need that long to find the others again. */
    private static final int RESET_INTERVAL_SECONDS = 30;

    /** The lines for a deployment, with its users and TLS. */
    public static RedisCli of(Deployment deployment) {
        return new RedisCli(
                COMMAND_PREFIX,
                options(deployment.username(), deployment.tls()),
                (deployment.hasSentinelPassword() ? "REDISCLI_AUTH=\"$REDIS_SENTINEL_PASSWORD\" " : "")
                        + COMMAND_PREFIX,
                options(deployment.sentinelUsername(), deployment.sentinelTls()));
    }

    private static String options(@Nullable String user, @Nullable Tls tls) {
        StringBuilder options = new StringBuilder();
        if (user != null) {
            options.append(" --user ").append(quoted(user));
        }
        if (tls != null) {
            options.append(" --tls").append(tls.verifyPeer() == SslVerifyMode.NONE ? " --insecure" : "");
            appendFileOption(options, " --cacert ", tls.caFile());
            appendFileOption(options, " --cert ", tls.certFile());
            appendFileOption(options, " --key ", tls.certFile() == null ? null : tls.keyFile());
        }
        return options.toString();
    }

    private static void appendFileOption(StringBuilder options, String name, @Nullable Path file) {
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
                + CONTROL_CHARACTER
                        .matcher(word.replace("'", "'\\''"))
                        .replaceAll(match -> Matcher.quoteReplacement(
                                escapeControl(match.group().charAt(0))))
                + "'";
    }

    /**
     * Closes the quotes, emits the character with printf, and reopens them. A newline is dropped, because the dash shell cannot express it
     * in a one-line command.
     */
    private static String escapeControl(char control) {
        return "'\"$(printf '\\" + Integer.toOctalString(control) + "')\"'";
    }

    /** The line that runs a command on a data node. */
    public String at(NodeAddress node, String command) {
        return toNode + quoted(node.host()) + " -p " + node.port() + nodeOptions + " " + command;
    }

    /** The line that runs a command on a sentinel. */
    public String atSentinel(NodeAddress sentinel, String command) {
        return toSentinel + quoted(sentinel.host()) + " -p " + sentinel.port() + sentinelOptions + " " + command;
    }

    /** A {@code redis-cli --cluster} command, such as {@code fix} with the address of a node. */
    public String cluster(String subcommand) {
        return "redis-cli --cluster " + subcommand + nodeOptions;
    }

    /** The line that copies a setting's value from one data node to another, without printing it. */
    public String copySetting(NodeAddress from, String setting, NodeAddress to, String targetSetting) {
        // CONFIG GET prints the name and then the value. Checking the name prevents setting an empty value if the
        // source node has died.
        return at(from, "CONFIG GET " + setting) + " | (read -r name && [ \"$name\" = " + setting
                + " ] && tr -d '\\n' | " + at(to, "-x CONFIG SET " + targetSetting) + ")";
    }

    /** The lines that reset the sentinels one after the other, so that they forget removed servers. */
    public List<String> forget(String name, Collection<NodeAddress> sentinels) {
        List<String> lines = new ArrayList<>();
        for (NodeAddress sentinel : sentinels) {
            String pause = lines.size() + 1 < sentinels.size() ? "; sleep " + RESET_INTERVAL_SECONDS : "";
            lines.add(atSentinel(sentinel, "SENTINEL RESET " + quoted(name)) + pause);
        }
        return lines;
    }

    /**
     * As {@link #forget(String, Collection)}, but each reset runs only if the primary answers, because a reset sentinel rediscovers the
     * replicas through the primary.
     */
    public List<String> forget(String name, Collection<NodeAddress> sentinels, NodeAddress primary) {
        return forget(name, sentinels).stream()
                .map(reset -> at(primary, "INFO replication") + " | grep -q role:master && " + reset)
                .toList();
    }
}
