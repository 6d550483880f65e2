package dev.lockstep.drill.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RollbackLogTest {
    private final RollbackLog rollbackLog = new RollbackLog();

    @Test
    void takesNoSessionForTheSharedOne() {
        rollbackLog.reported(null, 0, 10);

        assertThat(rollbackLog.all()).containsExactly(new ReportedRollback(10, Actor.SHARED, 0));
    }

    @Test
    void knowsWhoseSessionWasTold() {
        Object session = new Object();
        rollbackLog.began(session, 4, 5);
        rollbackLog.reported(session, 0, 10);
        rollbackLog.reported(new Object(), 0, 11);

        assertThat(rollbackLog.all()).containsExactly(new ReportedRollback(10, 4, 0));
    }

    @Test
    void doesNotCountWhatASessionIsToldThatWasHandedOver() {
        Object old = new Object();
        Object next = new Object();
        rollbackLog.began(old, 4, 0);
        rollbackLog.ended(old, 20);
        rollbackLog.began(next, 4, 19);
        rollbackLog.reported(old, 0, 21);
        assertThat(rollbackLog.all()).isEmpty();

        rollbackLog.reported(next, 0, 19); // by taking over the token
        assertThat(rollbackLog.all()).containsExactly(new ReportedRollback(19, 4, 0));
    }
}
