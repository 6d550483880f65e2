package dev.lockstep.topology.internal.switchover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.RedisCli;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Which nodes would be unable to replicate from the next primary, and whether the given commands fix that. */
class ReplicationLoginDecisionTest {

    private static final NodeAddress A = new NodeAddress("a", 1);
    private static final NodeAddress B = new NodeAddress("b", 1);
    private static final NodeAddress C = new NodeAddress("c", 1);
    private static final List<NodeAddress> REPLICAS = List.of(B, C);

    private static final Pattern COPY_USERS = Pattern.compile(
            "redis-cli -h (\\w) -p 1 ACL LIST \\| cut -d ' ' -f 2- \\| xargs -L 1 redis-cli -h (\\w) -p 1 ACL SETUSER");
    private static final Pattern COPY_PASSWORD = Pattern.compile(
            "redis-cli -h (\\w) -p 1 CONFIG GET (masterauth|requirepass) \\| \\(read -r name && \\[ \"\\$name\" = \\2 \\] && tr -d '\\\\n'"
                    + " \\| redis-cli -h (\\w) -p 1 -x CONFIG SET masterauth\\)");
    private static final Pattern SET =
            Pattern.compile("redis-cli -h (\\w) -p 1 CONFIG SET (masterauth|masteruser) (\\w+|'')");

    private final Map<NodeAddress, Server> servers = new TreeMap<>();

    /** What of a server decides who may log in there, and as whom it does so elsewhere. */
    private static final class Server {
        /** By user; none: any password will do. */
        final Map<String, Set<String>> passwords = new TreeMap<>();

        String asked = "";
        String user = "";
        String auth = "";

        /** As Redis answers. */
        @Nullable
        String refusal(ReplicationLogin login) {
            Set<String> known = passwords.get(login.aclUser());
            if (login.password() == null) {
                return known.isEmpty() ? null : "NOAUTH Authentication required.";
            }
            if (login.user() == null && known.isEmpty()) {
                return "ERR AUTH <password> called without any password configured for the default user";
            }
            return known != null && (known.isEmpty() || known.contains(login.password()))
                    ? null
                    : "WRONGPASS invalid username-password pair or user is disabled.";
        }
    }

    private void server(NodeAddress at, String requirepass, String masterauth) {
        Server server = new Server();
        server.passwords.put("default", new HashSet<>(requirepass.isEmpty() ? Set.of() : Set.of(requirepass)));
        server.asked = requirepass;
        server.auth = masterauth;
        servers.put(at, server);
    }

    private ReplicationLoginDecision decide(List<NodeAddress> successors) {
        return decide(successors, false);
    }

    private ReplicationLoginDecision decide(List<NodeAddress> successors, boolean demoted) {
        Map<NodeAddress, ReplicationLogin> logins = new TreeMap<>();
        servers.forEach((at, server) -> logins.put(at, ReplicationLogin.of(server.user, server.auth)));
        return ReplicationLoginDecision.of(
                A,
                successors,
                logins,
                demoted,
                (at, login) -> servers.get(at).refusal(login),
                RedisCli.of(Deployment.parse("redis://h", Map.of())));
    }

    private Server named(String host) {
        return servers.get(new NodeAddress(host, 1));
    }

    /** Does what a shell would. */
    private void run(String line) {
        Matcher users = COPY_USERS.matcher(line);
        Matcher password = COPY_PASSWORD.matcher(line);
        Matcher set = SET.matcher(line);
        if (users.matches()) {
            Server to = named(users.group(2));
            named(users.group(1)).passwords.forEach((user, secrets) -> {
                Set<String> present = to.passwords.computeIfAbsent(user, u -> new HashSet<>());
                if (secrets.isEmpty()) {
                    present.clear();
                }
                present.addAll(secrets);
            });
        } else if (password.matches()) {
            Server from = named(password.group(1));
            named(password.group(3)).auth = password.group(2).equals("masterauth") ? from.auth : from.asked;
        } else {
            assertThat(set.matches()).as(line).isTrue();
            String value = set.group(3).equals("''") ? "" : set.group(3);
            if (set.group(2).equals("masterauth")) {
                named(set.group(1)).auth = value;
            } else {
                named(set.group(1)).user = value;
            }
        }
    }

    @Test
    void one_password_everywhere_is_as_it_should_be() {
        List.of(A, B, C).forEach(at -> server(at, "secret", "secret"));
        assertThat(decide(REPLICAS)).isEqualTo(new ReplicationLoginDecision(List.of(), REPLICAS, List.of()));
    }

    @Test
    void a_replica_without_the_password_of_its_primary_cannot_be_followed() {
        server(A, "secret", "");
        server(B, "", "secret");
        server(C, "", "secret");
        ReplicationLoginDecision decision = decide(REPLICAS);
        assertThat(decision.objections())
                .hasSize(2)
                .anySatisfy(why -> assertThat(why)
                        .contains(
                                "c:1 would be unable to replicate from b:1",
                                "AUTH <password> called without any password"));
        assertThat(decision.viableSuccessors()).isEmpty();
        assertThat(decision.fixCommands()).hasSize(3);
        assertThat(decision.toString()).doesNotContain("secret");
    }

    @Test
    void a_primary_is_called_a_replica_once_it_is_one() {
        server(A, "secret", "");
        server(B, "secret", "secret");
        server(C, "secret", "secret");
        assertThat(decide(List.of(B), false).objections())
                .singleElement()
                .asString()
                .startsWith("primary a:1 has no masterauth");
        assertThat(decide(List.of(B), true).objections())
                .singleElement()
                .asString()
                .startsWith("replica a:1 has no masterauth");
    }

    @Test
    void one_that_all_can_follow_is_named() {
        server(A, "secret", "secret");
        server(B, "", "secret");
        server(C, "secret", "secret");
        assertThat(decide(REPLICAS).viableSuccessors()).containsExactly(C);
        assertThat(decide(List.of(C)).objections()).isEmpty();
    }

    @Test
    void a_user_that_only_the_primary_has_is_copied() {
        List.of(A, B, C).forEach(at -> {
            server(at, "", "secret");
            servers.get(at).user = "repl";
        });
        servers.get(A).passwords.put("repl", new HashSet<>(Set.of("secret")));
        ReplicationLoginDecision decision = decide(List.of(B));
        assertThat(decision.objections()).hasSize(2).allMatch(why -> why.contains("WRONGPASS"));
        assertThat(decision.fixCommands())
                .containsExactly("redis-cli -h a -p 1 ACL LIST | cut -d ' ' -f 2- | xargs -L 1 redis-cli -h b -p 1 ACL"
                        + " SETUSER");
    }

    /** Whatever the passwords are, as long as the replicas can follow their primary now. */
    @Test
    void the_lines_make_it_possible_at_the_first_attempt() {
        List<String> passwords = List.of("", "x", "y");
        int refused = 0;
        for (int i = 0; i < 729; i++) {
            int rest = i;
            String[] chosen = new String[6];
            for (int j = 0; j < chosen.length; j++) {
                chosen[j] = passwords.get(rest % 3);
                rest /= 3;
            }
            server(A, chosen[0], chosen[1]);
            server(B, chosen[2], chosen[3]);
            server(C, chosen[4], chosen[5]);
            boolean works = REPLICAS.stream()
                    .allMatch(replica ->
                            servers.get(A).refusal(ReplicationLogin.of("", servers.get(replica).auth)) == null);
            if (!works) {
                continue;
            }
            ReplicationLoginDecision decision = decide(REPLICAS);
            List<String> lines = new ArrayList<>(decision.fixCommands());
            assertThat(lines.isEmpty())
                    .as(Arrays.toString(chosen))
                    .isEqualTo(decision.objections().isEmpty());
            lines.forEach(this::run);
            assertThat(decide(REPLICAS).objections())
                    .as("%s after %s", Arrays.toString(chosen), lines)
                    .isEmpty();
            refused += lines.isEmpty() ? 0 : 1;
        }
        assertThat(refused).isGreaterThan(50);
    }
}
