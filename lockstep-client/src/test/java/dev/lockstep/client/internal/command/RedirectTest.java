package dev.lockstep.client.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

class RedirectTest {

    private static final NodeAddress FROM = new NodeAddress("10.0.0.1", 7000);

    private static Redirect read(String error) {
        return Redirect.parse(error, FROM, UnaryOperator.identity());
    }

    @Test
    void readsWhereASlotIs() {
        assertThat(read("MOVED 3999 10.0.0.2:6381"))
                .isEqualTo(new Redirect(
                        Redirect.Kind.MOVED, 3999, new NodeAddress("10.0.0.2", 6381), "MOVED 3999 10.0.0.2:6381"));
        assertThat(read("ASK 3999 redis-2.example:6381").node()).isEqualTo(new NodeAddress("redis-2.example", 6381));
        assertThat(read("MOVED 1 2001:db8::1:6381").node()).isEqualTo(new NodeAddress("2001:db8::1", 6381));
    }

    @Test
    void aReplicaIsKnownByWhatItAnswersAlsoToAScript() {
        assertThat(Redirect.isNotPrimaryError("READONLY You can't write against a read only replica."))
                .isTrue();
        assertThat(Redirect.isNotPrimaryError(
                        "ERR Error running script (call to f_f90e): @user_script:1: @user_script: 1:"
                                + " -READONLY You can't write against a read only replica."))
                .isTrue();
        assertThat(Redirect.isNotPrimaryError("ERR Error running script (call to f_f90e): @user_script:1: no READONLY"))
                .isFalse();
    }

    @Test
    void withoutAHostTheOneThatWasAskedIsMeant() {
        assertThat(read("MOVED 3999 :6381").node()).isEqualTo(new NodeAddress("10.0.0.1", 6381));
        assertThat(read("ASK 3999 :6381").node()).isEqualTo(new NodeAddress("10.0.0.1", 6381));
        assertThat(read("MOVED 3999 :7000").node())
                .as("not the node that has just refused")
                .isNull();
    }

    @Test
    void aQuestionMarkIsANameThatNobodyKnows() {
        assertThat(read("MOVED 3999 ?:6381").node()).isNull();
        assertThat(read("ASK 3999 ?:6381").node()).isNull();
        assertThat(read("ASK 3999 ?:6381").slot()).isEqualTo(3999);
    }

    @Test
    void aNodeIsMeantByAnyOfItsNames() {
        NodeAddress known = new NodeAddress("10.0.0.2", 6381);
        assertThat(read("MOVED 3999 redis-2.example:6381")
                        .mapNode(named -> known)
                        .node())
                .isEqualTo(known);
        assertThat(read("MOVED 3999 ?:6381").mapNode(named -> known).node()).isNull();
    }

    @Test
    void addressesAreTranslated() {
        Redirect read = Redirect.parse(
                "MOVED 3999 10.0.0.2:6381", FROM, address -> new NodeAddress("outside", address.port() + 1));
        assertThat(read.node()).isEqualTo(new NodeAddress("outside", 6382));
    }

    @Test
    void whatNamesNobodyIsStillARedirect() {
        assertThat(read("MOVED nonsense")).isNotNull();
        assertThat(read("MOVED nonsense").node()).isNull();
        assertThat(read("TRYAGAIN Multiple keys request during rehashing of slot")
                        .kind())
                .isEqualTo(Redirect.Kind.TRYAGAIN);
        assertThat(read("CLUSTERDOWN The cluster is down").kind()).isEqualTo(Redirect.Kind.CLUSTERDOWN);
        assertThat(read("ERR no such key")).isNull();
    }
}
