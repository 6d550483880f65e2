package dev.lockstep.topology;

import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The users and modules of a data node. Replication carries neither, so a replica may lack them when it takes over. Immutable. */
public final class Equipment {

    /** The settings that change what applications see, and that replication does not carry either. */
    public static final List<String> SETTINGS = List.of(
            "maxmemory-policy",
            "appendonly",
            "min-replicas-to-write",
            "timeout",
            "databases",
            "notify-keyspace-events");

    /** Looks back for the start of the line, since a pattern that begins with plain text is found far sooner. */
    private static final Pattern MODULE = Pattern.compile("module:name=(?<![^\\n]module:name=)([^,\\r\\n]+)");

    /** Valkey lists its own scripting engine as a module. */
    private static final String BUILT_IN = "lua";

    /** Redis 8 lists its own vector sets as a module. It loads them from no file. */
    private static final String VECTOR_SETS = "vectorset";

    /** The rules of a default user that nobody has declared. */
    private static final Pattern UNDECLARED = Pattern.compile("on|nopass|~\\*|&\\*|\\+@all|alldbs");

    private final Map<String, User> users = new TreeMap<>();
    private final Set<String> modules = new TreeSet<>();
    private final ServerVersion version;

    /** @param logins the hashes of its passwords, or {@code nopass}; none if it is switched off */
    private record User(Set<String> logins, Set<String> rights) {
        boolean admits(User other) {
            return logins.contains("nopass") || logins.containsAll(other.logins);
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
            List<String> words = List.of(line.split(" ", -1));
            Map<Boolean, Set<String>> rules = words.stream()
                    .skip(2)
                    .filter(rule -> !rule.endsWith("sanitize-payload"))
                    .collect(Collectors.partitioningBy(
                            rule -> rule.startsWith("#") || rule.equals("nopass"),
                            Collectors.toCollection(HashSet::new)));
            Set<String> rights = rules.getOrDefault(false, Set.of());
            Set<String> logins = rights.contains("on") ? rules.getOrDefault(true, Set.of()) : Set.of();
            users.put(words.get(1), new User(logins, rights));
        }
        MODULE.matcher(info).results().forEach(module -> modules.add(module.group(1)));
        modules.remove(BUILT_IN);
        version = ServerVersion.of(new InfoText(info));
    }

    /** The users that can log in here, and with the same password not at {@code next}. */
    public List<String> usersLockedOutAt(Equipment next) {
        return users(next, (here, there) -> !there.admits(here));
    }

    /** The users that can log in at both, with different rights. None between releases, which spell the same rights differently. */
    public List<String> usersWithOtherRightsAt(Equipment next) {
        return users(
                next,
                (here, there) ->
                        version.isSameLine(next.version) && there.admits(here) && !there.rights.equals(here.rights));
    }

    private List<String> users(Equipment next, BiPredicate<User, User> differ) {
        User nobody = new User(Set.of(), Set.of());
        return users.entrySet().stream()
                .filter(user -> !next.users.isEmpty() && !user.getValue().logins.isEmpty())
                .filter(user -> differ.test(user.getValue(), next.users.getOrDefault(user.getKey(), nobody)))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** The modules that are loaded here, and not at {@code next}. */
    public List<String> modulesMissingAt(Equipment next) {
        return modules.stream().filter(name -> !next.modules.contains(name)).toList();
    }

    /** Whether it has loaded a module from a file. */
    public boolean loadsModules() {
        return modules.stream().anyMatch(name -> !name.equals(VECTOR_SETS));
    }

    /**
     * Whether its users may come from declarations; true if they are not known.
     *
     * @param requirepass whether that setting explains a password of the default user
     */
    public boolean mayDeclareUsers(boolean requirepass) {
        User only = users.size() == 1 ? users.get("default") : null;
        return only == null
                || !only.rights.stream().allMatch(UNDECLARED.asMatchPredicate())
                || !(requirepass || only.logins.contains("nopass"));
    }

    /** The users with a quote in their name or rules. A server writes them into its configuration file, and cannot read that again. */
    public List<String> usersWithQuotes() {
        return users.entrySet().stream()
                .filter(user -> (user.getKey() + user.getValue().rights).chars().anyMatch(c -> c == '\'' || c == '"'))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** A line for a shell that adds a user's passwords to those at another node, and replaces its rights there. */
    public String copyUser(RedisCli cli, String user, NodeAddress here, NodeAddress there) {
        boolean selectors =
                users.values().stream().flatMap(each -> each.rights.stream()).anyMatch(rule -> rule.startsWith("("));
        // Each rule becomes one argument, whatever quotes a key pattern has.
        return cli.at(here, "ACL LIST") + " | awk -v user=" + RedisCli.quoted(user.replace("\\", "\\\\"))
                + " '$2 == user' | cut -d ' ' -f 3- | tr ' \\n' '\\0\\0' | xargs -0 -r "
                + cli.at(there, "ACL SETUSER " + RedisCli.quoted(user) + " resetkeys resetchannels")
                + (selectors ? " clearselectors" : "");
    }

    /** Without the hashes of passwords. */
    @Override
    public String toString() {
        return "users " + users.keySet() + ", modules " + modules;
    }
}
