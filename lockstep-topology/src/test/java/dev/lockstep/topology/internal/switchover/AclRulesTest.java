package dev.lockstep.topology.internal.switchover;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Which users may run PSYNC, according to the ACL LIST of Redis 6.2. */
class AclRulesTest {

    private static final List<String> USERS = List.of(
            "user default on nopass ~* &* +@all",
            "user copier on #5e88 &* -@all +psync +replconf +ping",
            "user reader on #5e88 ~* &* -@all +@read +replconf +ping",
            "user app on #5e88 ~* &* +@all -@dangerous");

    @Test
    void the_last_rule_that_concerns_it_counts() {
        assertThat(AclRules.isPsyncAllowed(USERS, "default")).isTrue();
        assertThat(AclRules.isPsyncAllowed(USERS, "copier")).isTrue();
        assertThat(AclRules.isPsyncAllowed(USERS, "reader")).isFalse();
        assertThat(AclRules.isPsyncAllowed(USERS, "app")).isFalse();
        assertThat(AclRules.isPsyncAllowed(USERS, "somebody else")).isTrue();
    }
}
