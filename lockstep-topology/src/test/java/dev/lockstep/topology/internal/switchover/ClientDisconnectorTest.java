package dev.lockstep.topology.internal.switchover;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ClientDisconnectorTest {

    @Test
    void onlyOtherLibrariesInBlockingCommandsAreDisconnected() {
        assertThat(ClientDisconnector.blockedIds("""
                id=1 name= flags=b cmd=brpop resp=2
                id=2 name= flags=b cmd=xreadgroup resp=3 lib-name=go-redis(,go1.22)
                id=3 name= flags=b cmd=brpop resp=3 lib-name=Lettuce(lockstep)
                id=4 name= flags=b cmd=brpop resp=3
                id=5 name= flags=b cmd=brpop
                id=6 name=paused-writer flags=b cmd=incr resp=2
                id=7 name=idle flags=N cmd=brpop resp=2
                """)).containsExactly("1", "2");
    }

    @Test
    void lockstepIsSparedOnlyIfTheServerNamesIt() {
        assertThat(ClientDisconnector.idsExceptLockstep("""
                id=1 name= lib-name=Lettuce
                id=2 name=shop lib-name=Lettuce(lockstep)
                id=3 name=sentinel-0a1b2c3d-cmd lib-name=
                id=4 name= resp=3
                """)).containsExactly("1", "4");
    }

    @Test
    void onlyAClientThatCannotBeLockstepProlongsThePause() {
        assertThat(ClientDisconnector.idsOfOtherLibraries("""
                id=1 name= resp=2
                id=2 name= resp=3 lib-name=Lettuce
                id=3 name= resp=3 lib-name=Lettuce(lockstep)
                id=4 name= resp=3
                id=5 name=
                id=6 name=lockstep-source-reader resp=2
                id=7 name=sentinel-0a1b2c3d-cmd resp=2
                """)).containsExactly("1", "2");
    }

    @Test
    void sentinelsKeepTheirConnections() {
        assertThat(ClientDisconnector.idsExceptSentinels("""
                id=1 name= flags=N cmd=set
                id=2 name=sentinel-0a1b2c3d-cmd flags=N cmd=ping
                id=3 name=sentinel-dashboard flags=N cmd=get
                """)).containsExactly("1", "3");
    }
}
