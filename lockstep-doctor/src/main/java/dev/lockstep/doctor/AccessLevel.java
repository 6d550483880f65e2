package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Whether the health check's ACL user may reconfigure a data node. A read-only user cannot run the commands that a fix suggests. */
enum AccessLevel {
    ADMIN,
    READ_ONLY,
    UNKNOWN;

    private static final Set<String> CONFIG_SET_RULES =
            Set.of("@all", "@admin", "@dangerous", "@slow", "config", "config|set");

    /** @param aclList the reply to ACL LIST; empty if the server rejected it, as it does for a user without admin rights */
    static AccessLevel of(Deployment deployment, List<String> aclList) {
        boolean mayConfigure = false;
        for (String line : aclList) {
            if (line.startsWith("user " + user(deployment) + " ")) {
                for (String rule : line.split(" ", -1)) {
                    if (rule.matches("[+-].+") && CONFIG_SET_RULES.contains(rule.substring(1))) {
                        mayConfigure = rule.startsWith("+"); // the last rule counts
                    }
                }
            }
        }
        return mayConfigure ? ADMIN : READ_ONLY;
    }

    private static String user(Deployment deployment) {
        return Objects.requireNonNullElse(deployment.username(), "default");
    }

    /**
     * Rewrites the redis-cli commands of a fix, commented-out ones included, to log in as {@code $REDIS_ADMIN} if the current user may lack
     * the permission.
     */
    static Message withAdminUser(ObservedFacts facts, Message fix) {
        Deployment deployment = facts.deployment();
        boolean needed = facts.servers().anyMatch(server -> server.accessLevel() == READ_ONLY)
                || (deployment.username() != null
                        && facts.servers().allMatch(server -> server.accessLevel() == UNKNOWN));
        if (!needed) {
            return fix;
        }
        RedisCli cli = facts.cli();
        String user = user(deployment);
        String userOption = deployment.username() == null ? "" : " --user " + RedisCli.quoted(user);
        // Replaces the --user option with "${REDIS_ADMIN:-current user}", and keeps the TLS options.
        String adminOptions =
                " --user \"${REDIS_ADMIN:-" + (RedisCli.quoted(user).equals(user) ? user : "default") + "}\""
                        + cli.nodeOptions().substring(userOption.length());
        // A server's commands are built before the ACLs of all servers are known, so they are rewritten by pattern.
        Pattern call = Pattern.compile(
                "(redis-cli (?:--cluster fix \\S+|--cluster add-node \\S+ \\S+ --cluster-slave|-h \\S+ -p \\d+))"
                        + Pattern.quote(cli.nodeOptions()));
        UnaryOperator<String> rewrite = command -> call.matcher(command)
                .replaceAll(match ->
                        targetsSentinel(facts, match.group(1)) ? "$0" : "$1" + Matcher.quoteReplacement(adminOptions));
        List<Message> original = fix.split(Separator.LINE).toList();
        List<Message> lines = new ArrayList<>();
        for (Message line : original) {
            String text = line.toString();
            String rewritten = ShellText.isDecision(text)
                    ? ShellText.decision(rewrite.apply(ShellText.commandOf(text)))
                    : rewrite.apply(text);
            lines.add(rewritten.equals(text) ? line : Message.verbatim(rewritten));
        }
        if (!lines.equals(original)) {
            lines.add(1, Message.of("doctor.fix.admin-user", user));
        }
        return Message.join(Separator.LINE, lines);
    }

    private static boolean targetsSentinel(ObservedFacts facts, String call) {
        return facts.sentinels().stream()
                .anyMatch(sentinel ->
                        facts.cli().atSentinel(sentinel.address(), "").contains(call + " "));
    }
}
