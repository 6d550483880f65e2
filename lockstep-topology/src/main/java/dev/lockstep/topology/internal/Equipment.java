package dev.lockstep.topology.internal;

import dev.lockstep.topology.NodeAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The ACL users and modules of a data node, for comparison with a replica that may succeed it. Neither is replicated, so
 * the replica may lack them after a failover. Immutable.
 */
public final class Equipment {

    /** The settings that change what applications see, and that replication does not carry either. */
    public static final List<String> SETTINGS = List.of(
            "maxmemory-policy",
            "appendonly",
            "min-replicas-to-write",
            "timeout",
            "databases",
            "notify-keyspace-events");

    /** Uses a lookbehind for the start of the line, because a pattern that begins with a literal is matched much faster. */
    private static final Pattern MODULE = Pattern.compile("module:name=(?<![^\\n]module:name=)([^,\\r\\n]+)");

    /** Valkey lists its own scripting engine as a module. */
    private static final String LUA_MODULE = "lua";

    /** Redis 8 lists its own vector sets as a module. It loads them from no file. */
    private static final String VECTOR_SET_MODULE = "vectorset";

    /** The ACL rules of an unconfigured default user. */
    private static final Pattern STOCK_DEFAULT_USER_RULE = Pattern.compile("on|nopass|~\\*|&\\*|\\+@all|alldbs");

    private final Map<String, User> users = new TreeMap<>();
    private final Set<String> modules = new TreeSet<>();
    private final ServerVersion version;

    /**
     * One ACL user.
     *
     * @param passwordHashes the hashes of its passwords, or {@code nopass}; empty if the user is disabled
     * @param permissions its other ACL rules
     */
    private record User(Set<String> passwordHashes, Set<String> permissions) {
        boolean acceptsPasswordsOf(User other) {
            return passwordHashes.contains("nopass") || passwordHashes.containsAll(other.passwordHashes);
        }
    }

    /**
     * Reads what a node has answered.
     *
     * @param aclList empty if the node refused the command; then its users are not compared
     * @param info an {@code INFO} with the sections server and modules
     */
    public Equipment(List<String> aclList, String info) {
        for (String line : aclList) {
            // A line is "user NAME RULE...". The rules are partitioned into passwords (true) and permissions (false).
            List<String> words = List.of(line.split(" ", -1));
            Map<Boolean, Set<String>> rules = words.stream()
                    .skip(2)
                    .filter(rule -> !rule.endsWith("sanitize-payload"))
                    .collect(Collectors.partitioningBy(
                            rule -> rule.startsWith("#") || rule.equals("nopass"),
                            Collectors.toCollection(HashSet::new)));
            Set<String> permissions = rules.getOrDefault(false, Set.of());
            Set<String> passwordHashes = permissions.contains("on") ? rules.getOrDefault(true, Set.of()) : Set.of();
            users.put(words.get(1), new User(passwordHashes, permissions));
        }
        MODULE.matcher(info).results().forEach(module -> modules.add(module.group(1)));
        modules.remove(LUA_MODULE);
        version = ServerVersion.of(new InfoText(info));
    }

    /** The users that can log in at this node, but not with the same password at {@code successor}. */
    public List<String> usersLockedOutAt(Equipment successor) {
        return usersThatDiffer(successor, (user, successorUser) -> !successorUser.acceptsPasswordsOf(user));
    }

    /**
     * The users that can log in at both nodes, but with different permissions. Empty if the nodes run different minor releases, which print
     * the same permissions differently.
     */
    public List<String> usersWithOtherRightsAt(Equipment successor) {
        return usersThatDiffer(
                successor,
                (here, there) -> version.isSameMinorRelease(successor.version)
                        && there.acceptsPasswordsOf(here)
                        && !there.permissions.equals(here.permissions));
    }

    private List<String> usersThatDiffer(Equipment successor, BiPredicate<User, User> differ) {
        User missingUser = new User(Set.of(), Set.of());
        return users.entrySet().stream()
                .filter(user -> !successor.users.isEmpty()
                        && !user.getValue().passwordHashes.isEmpty())
                .filter(user -> differ.test(user.getValue(), successor.users.getOrDefault(user.getKey(), missingUser)))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** The modules that this node has loaded and {@code successor} has not. */
    public List<String> modulesMissingAt(Equipment successor) {
        return modules.stream()
                .filter(name -> !successor.modules.contains(name))
                .toList();
    }

    public boolean loadsModules() {
        return modules.stream().anyMatch(name -> !name.equals(VECTOR_SET_MODULE));
    }

    /**
     * Whether its configuration may contain {@code user} directives; true if its users are unknown.
     *
     * @param requirepass whether that setting is in use, which explains a password of the default user
     */
    public boolean mayDeclareUsers(boolean requirepass) {
        User soleDefaultUser = users.size() == 1 ? users.get("default") : null;
        return soleDefaultUser == null
                || !soleDefaultUser.permissions.stream().allMatch(STOCK_DEFAULT_USER_RULE.asMatchPredicate())
                || !(requirepass || soleDefaultUser.passwordHashes.contains("nopass"));
    }

    /**
     * The users with a quote in their name or rules. A server that writes such a user into its configuration file cannot parse that file
     * again.
     */
    public List<String> usersWithQuotes() {
        return users.entrySet().stream()
                .filter(user ->
                        (user.getKey() + user.getValue().permissions).chars().anyMatch(c -> c == '\'' || c == '"'))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** A shell command that copies a user to the target node: it adds the passwords, and replaces the permissions. */
    public String copyUser(RedisCli cli, String user, NodeAddress source, NodeAddress target) {
        boolean hasSelectors = users.values().stream()
                .flatMap(each -> each.permissions.stream())
                .anyMatch(rule -> rule.startsWith("("));
        // Each rule becomes one argument, whatever quotes a key pattern has.
        return cli.at(source, "ACL LIST") + " | awk -v user=" + RedisCli.quoted(user.replace("\\", "\\\\"))
                + " '$2 == user' | cut -d ' ' -f 3- | tr ' \\n' '\\0\\0' | xargs -0 -r "
                + cli.at(target, "ACL SETUSER " + RedisCli.quoted(user) + " resetkeys resetchannels")
                + (hasSelectors ? " clearselectors" : "");
    }

    /** Without the hashes of passwords. */
    @Override
    public String toString() {
        return "users " + users.keySet() + ", modules " + modules;
    }
}
