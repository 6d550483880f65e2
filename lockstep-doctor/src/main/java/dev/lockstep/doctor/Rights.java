package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ShellText;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** What the doctor's user may do at a data node. A user that only looks cannot run the lines of a cure. */
enum Rights {
    CHANGES,
    LOOKS,
    UNKNOWN;

    private static final Set<String> WITH_CONFIG_SET =
            Set.of("@all", "@admin", "@dangerous", "@slow", "config", "config|set");

    /** @param aclList empty if the server has refused it, as it does to a user without rights to administer */
    static Rights of(Deployment deployment, List<String> aclList) {
        boolean changes = false;
        for (String line : aclList) {
            if (line.startsWith("user " + user(deployment) + " ")) {
                for (String rule : line.split(" ", -1)) {
                    if (rule.matches("[+-].+") && WITH_CONFIG_SET.contains(rule.substring(1))) {
                        changes = rule.startsWith("+"); // the last rule counts
                    }
                }
            }
        }
        return changes ? CHANGES : LOOKS;
    }

    private static String user(Deployment deployment) {
        return Objects.requireNonNullElse(deployment.username(), "default");
    }

    /** The same cure, with lines that another user can run unless the doctor's own user is known to have the permission. */
    static String forAdmin(ObservedFacts facts, String cure) {
        Deployment deployment = facts.deployment();
        boolean needed = facts.servers().anyMatch(server -> server.rights() == LOOKS)
                || (deployment.username() != null && facts.servers().allMatch(server -> server.rights() == UNKNOWN));
        if (!needed) {
            return cure;
        }
        RedisCli cli = facts.cli();
        String user = user(deployment);
        String own = deployment.username() == null ? "" : " --user " + RedisCli.quoted(user);
        String admin = " --user \"${REDIS_ADMIN:-" + (RedisCli.quoted(user).equals(user) ? user : "default") + "}\""
                + cli.nodeOptions().substring(own.length());
        // The lines for logins come from the topology as text, so all lines are changed here in one way.
        Pattern call = Pattern.compile(
                "(redis-cli (?:--cluster fix \\S+|--cluster add-node \\S+ \\S+ --cluster-slave|-h \\S+ -p \\d+))"
                        + Pattern.quote(cli.nodeOptions()));
        UnaryOperator<String> change = command -> call.matcher(command)
                .replaceAll(
                        found -> isOfSentinel(facts, found.group(1)) ? "$0" : "$1" + Matcher.quoteReplacement(admin));
        String lines = cure.lines()
                .map(line -> ShellText.isDecision(line)
                        ? ShellText.decision(change.apply(ShellText.commandOf(line)))
                        : change.apply(line))
                .collect(Collectors.joining("\n"));
        return lines.equals(cure)
                ? cure
                : "If the user " + user
                        + " may not change servers, set REDIS_ADMIN to one that may, and REDISCLI_AUTH to its"
                        + " password.\n" + lines;
    }

    private static boolean isOfSentinel(ObservedFacts facts, String call) {
        return facts.sentinels().stream()
                .anyMatch(sentinel ->
                        facts.cli().atSentinel(sentinel.address(), "").contains(call + " "));
    }
}
