package dev.lockstep.drill.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RollbackLogTest {
    private final RollbackLog rollbackLog = new RollbackLog();

    @Test
    void takesNoSessionForTheSharedOne() {
        rollbackLog.onRollback(null, 0, 10);

        assertThat(rollbackLog.rollbacks()).containsExactly(new ReportedRollback(10, Actor.SHARED, 0));
    }

    @Test
    void knowsWhoseSessionWasTold() {
        Object session = new Object();
        rollbackLog.onSessionStarted(session, 4, 5);
        rollbackLog.onRollback(session, 0, 10);
        rollbackLog.onRollback(new Object(), 0, 11);

        assertThat(rollbackLog.rollbacks()).containsExactly(new ReportedRollback(10, 4, 0));
    }

    @Test
    void doesNotCountWhatASessionIsToldThatWasHandedOver() {
        Object old = new Object();
        Object next = new Object();
        rollbackLog.onSessionStarted(old, 4, 0);
        rollbackLog.onSessionEnded(old, 20);
        rollbackLog.onSessionStarted(next, 4, 19);
        rollbackLog.onRollback(old, 0, 21);
        assertThat(rollbackLog.rollbacks()).isEmpty();

        rollbackLog.onRollback(next, 0, 19); // by taking over the token
        assertThat(rollbackLog.rollbacks()).containsExactly(new ReportedRollback(19, 4, 0));
    }
}
