package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** What a replica lacks of its primary's users and modules. */
class EquipmentTest {

    private static final String SEVEN = "redis_version:7.0.15\r\n";
    private static final Equipment PRIMARY =
            new Equipment(List.of("user app on #1 ~* +@all", "user old off #2 ~* +@all"), SEVEN);

    private static Equipment with(String user) {
        return new Equipment(List.of(user), SEVEN);
    }

    @Test
    void a_user_is_locked_out_without_its_password_or_when_it_is_off() {
        for (String there :
                List.of("user other on #1 ~* +@all", "user app on #3 ~* +@all", "user app off #1 ~* +@all")) {
            assertThat(PRIMARY.usersLockedOutAt(with(there))).as(there).containsExactly("app");
        }
        assertThat(PRIMARY.usersLockedOutAt(with("user app on #3 #1 ~* +@all"))).isEmpty();
        assertThat(PRIMARY.usersLockedOutAt(with("user app on nopass ~* +@all")))
                .isEmpty();
        assertThat(PRIMARY.usersLockedOutAt(new Equipment(List.of(), SEVEN)))
                .as("not told")
                .isEmpty();
    }

    @Test
    void rights_are_compared_within_one_line_of_releases() {
        String reader = "user app on #1 ~* -@all +get";
        assertThat(PRIMARY.usersWithOtherRightsAt(with(reader))).containsExactly("app");
        assertThat(PRIMARY.usersWithOtherRightsAt(with("user app on sanitize-payload #1 ~* +@all")))
                .isEmpty();
        assertThat(PRIMARY.usersWithOtherRightsAt(new Equipment(List.of(reader), "redis_version:7.2.4")))
                .isEmpty();
    }

    @Test
    void the_scripting_engine_of_valkey_is_no_module_to_install() {
        Equipment valkey = new Equipment(List.of(), "module:name=lua,ver=1\r\nmodule:name=json,ver=10002\r\n");
        assertThat(valkey.modulesMissingAt(PRIMARY)).containsExactly("json");
        assertThat(valkey.modulesMissingAt(valkey)).isEmpty();
    }
}
