package dev.lockstep.topology.internal.switchover;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BlockedClientsTest {

    @Test
    void onlyOtherLibrariesInBlockingCommandsAreDisconnected() {
        assertThat(BlockedClients.idsToDisconnect("""
                id=1 name= flags=b cmd=brpop resp=2
                id=2 name= flags=b cmd=xreadgroup resp=3 lib-name=go-redis(,go1.22)
                id=3 name= flags=b cmd=brpop resp=3 lib-name=Lettuce
                id=4 name= flags=b cmd=brpop resp=3
                id=5 name= flags=b cmd=brpop
                id=6 name=paused-writer flags=b cmd=incr resp=2
                id=7 name=idle flags=N cmd=brpop resp=2
                """)).containsExactly("1", "2");
    }
}
