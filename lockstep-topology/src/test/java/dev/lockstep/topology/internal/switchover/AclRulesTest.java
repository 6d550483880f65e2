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
        assertThat(AclRules.allowPsync(USERS, "default")).isTrue();
        assertThat(AclRules.allowPsync(USERS, "copier")).isTrue();
        assertThat(AclRules.allowPsync(USERS, "reader")).isFalse();
        assertThat(AclRules.allowPsync(USERS, "app")).isFalse();
        assertThat(AclRules.allowPsync(USERS, "somebody else")).isTrue();
    }
}
