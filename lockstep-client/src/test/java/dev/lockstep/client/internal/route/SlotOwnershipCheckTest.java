package dev.lockstep.client.internal.route;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** What another primary's map says about the slots 0 to 2, whose primary of epoch 1 is down. */
class SlotOwnershipCheckTest {

    private static final String NODES = """
            a :1@2 master,fail? - 0 0 1 disconnected 0-2
            b :3@4 myself,master - 0 0 2 connected 3 [1-<-a]
            c :5@6 master,fail - 0 0 0 disconnected
            """;

    @Test
    void ownedAndImportedSlotsAreDoubtful() {
        assertThat(SlotOwnershipCheck.possiblyMigratedSlots(NODES, 1, 2)).hasToString("{1, 3}");
    }

    @Test
    void aNewEpochMayMeanThatASlotHasLeftAndReturned() {
        assertThat(SlotOwnershipCheck.possiblyMigratedSlots(NODES.replace("0 0 1", "0 0 3"), 1, 2))
                .hasToString("{0, 1, 2, 3}");
    }

    @Test
    void anUnknownPrimaryADemotedOneOrARefusalRulesOutNothing() {
        assertThat(SlotOwnershipCheck.possiblyMigratedSlots(NODES.replace("master,fail ", "master "), 1, 2))
                .isNull();
        assertThat(SlotOwnershipCheck.possiblyMigratedSlots(NODES.replace("myself,master", "myself,slave"), 1, 2))
                .isNull();
        assertThat(SlotOwnershipCheck.possiblyMigratedSlots(null, 1, 2)).isNull();
    }
}
