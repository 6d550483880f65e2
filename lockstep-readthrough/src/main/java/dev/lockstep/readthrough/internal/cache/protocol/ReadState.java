package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import org.jspecify.annotations.Nullable;

/**
 * The immutable state machine of one cache read. {@link #nextStep} says what to do, and the {@code after...} methods take the result.
 * {@code ReadExecutor} does the I/O.
 *
 * <p><b>Why a slow load cannot store a stale value.</b> A reader (1) sets a claim at the key, (2) checks that no writer holds the key's
 * database lock, (3) loads, and (4) replaces its claim with the value by compare-and-set. A writer takes the lock, then deletes the key,
 * and holds the lock until its commit is visible. Suppose the load missed that commit. If the writer locked before (2), the reader found
 * the lock held and stores nothing. If it locked later, its deletion follows the claim: it either removes the claim, so that (4) fails, or
 * removes the value before the commit.
 *
 * <p>The same holds for the generation token, which a writer deletes to clear the cache.
 *
 * <p><b>Redis failovers.</b> A promoted replica may still have a deleted value or claim. A reply with another replication ID than the
 * gate's leads to an uncached load. The gate records the new replication ID only with a new epoch ID, which invalidates all earlier
 * entries.
 *
 * <p><b>Refreshes</b> set no claim, since others still read the value. The reader writes its ID into the value, loads, and replaces only a
 * value with that ID. It need not check the locks: no valid value exists while a writer that has deleted the key is running, and a later
 * deletion removes the ID.
 *
 * @param keyEpoch the gate's state for the key's slot
 * @param generationEpoch the gate's state for the slot of the generation token
 * @param readId a unique ID for this read's claim or refresh, and for the generation token if it has to create one
 * @param keyEntry what was last seen at the key, which may be this read's claim or marked value
 * @param generationEntry what was last seen at the generation key
 * @param payload the encoded value once it is known; during {@link Step#MARK_REFRESH} it includes the read's ID
 */
public record ReadState(
        Step nextStep,
        SlotEpoch keyEpoch,
        SlotEpoch generationEpoch,
        String readId,
        @Nullable String keyEntry,
        @Nullable String generationEntry,
        @Nullable String payload,
        GenerationPolicy generationPolicy) {

    public enum Step {
        /**
         * Get the key's entry, or set the claim if there is none ({@code SET key claim NX GET}), and get the generation token. The protocol
         * allows either order, provided that both replies come from primaries and precede {@link #CHECK_LOCKS}.
         */
        GET_OR_CLAIM,
        /** There is no valid generation token: create one by compare-and-set. */
        CREATE_GENERATION,
        /** The key holds no usable value or claim: set this read's claim by compare-and-set. */
        CLAIM_INVALID_ENTRY,
        /** Write this read's ID into the value by compare-and-set, keeping its TTL. */
        MARK_REFRESH,
        /** Check, on the cache's dedicated connection in autocommit, that no writer holds the lock of the key or of the cache. */
        CHECK_LOCKS,
        /** Load the value without writing, in autocommit or from a snapshot that begins now. If that fails, remove the claim. */
        LOAD,
        /** Store the value by compare-and-set, which fails if a writer has deleted the key. Nobody needs to wait for the reply. */
        FILL,
        /** The payload is a valid cached value. */
        HIT,
        /** Another reader holds the claim. Start again shortly, or load without caching. */
        AWAIT_OTHER_LOAD,
        /** Load without caching, and remove this read's claim so that others can fill the key. A refresh just ends here. */
        LOAD_UNCACHED
    }

    /** Begins a read with a current state of the gate. If either slot is closed, the read bypasses Redis. */
    public static ReadState start(
            GateState gate, int keySlot, int generationSlot, String readId, GenerationPolicy generationPolicy) {
        SlotEpoch keyEpoch = gate.epochAt(keySlot);
        SlotEpoch generationEpoch = gate.epochAt(generationSlot);
        boolean closed = keyEpoch.isClosed() || generationEpoch.isClosed();
        return new ReadState(
                closed ? Step.LOAD_UNCACHED : Step.GET_OR_CLAIM,
                keyEpoch,
                generationEpoch,
                readId,
                null,
                null,
                null,
                generationPolicy);
    }

    /** Validates entries that were read without a claim. Returns the payload if they make a hit; else null. */
    public static @Nullable String payloadIfHit(
            SlotEpoch keyEpoch,
            EntryReply value,
            SlotEpoch generationEpoch,
            EntryReply generation,
            GenerationPolicy policy) {
        String token = policy.validToken(generation, generationEpoch);
        return token != null && keyEpoch.hasReplicationId(value.replicationId())
                ? EntryFormat.parsePayload(value.text(), keyEpoch.epochId(), token)
                : null;
    }

    /** The entry that the next compare-and-set expects; null for a missing key. */
    public @Nullable String expectedEntry() {
        return nextStep == Step.CREATE_GENERATION ? generationEntry : keyEntry;
    }

    /** The entry that the next step writes. */
    public String newEntry() {
        return switch (nextStep) {
            case CREATE_GENERATION ->
                EntryFormat.encodeGeneration(generationEpoch.epochId(), generationPolicy.readerToken(readId));
            case MARK_REFRESH, FILL ->
                EntryFormat.encodeValue(keyEpoch.epochId(), generation(), String.valueOf(payload));
            default -> claim();
        };
    }

    /** Takes the replies of {@link Step#GET_OR_CLAIM}. A null text in {@code keyReply} means that the claim was set. */
    public ReadState afterGetOrClaim(EntryReply keyReply, EntryReply generationReply) {
        if (!this.keyEpoch.hasReplicationId(keyReply.replicationId())
                || !this.generationEpoch.hasReplicationId(generationReply.replicationId())) {
            return bypassRedis();
        }
        return evaluateEntries(keyReply.text() == null ? claim() : keyReply.text(), generationReply.text());
    }

    /**
     * After a hit, begins to reload the value before it expires.
     *
     * @param refreshDeadlineMillis the wall-clock time from which others may refresh it if this reader has not finished
     */
    public ReadState startRefresh(long refreshDeadlineMillis) {
        String marked = Payload.withRefreshId(String.valueOf(payload), refreshDeadlineMillis, readId);
        return withPayload(Step.MARK_REFRESH, marked);
    }

    /** Takes the entry that is in Redis after a compare-and-set, whether or not that succeeded. */
    public ReadState afterCompareAndSet(EntryReply reply) {
        boolean isGenerationStep = nextStep == Step.CREATE_GENERATION;
        if (!(isGenerationStep ? generationEpoch : keyEpoch).hasReplicationId(reply.replicationId())) {
            return bypassRedis();
        }
        if (nextStep == Step.MARK_REFRESH) {
            boolean isMarked = newEntry().equals(reply.text());
            return isMarked ? transitionTo(Step.LOAD, reply.text(), generationEntry) : bypassRedis();
        }
        return isGenerationStep
                ? evaluateEntries(keyEntry, reply.text())
                : evaluateEntries(reply.text(), generationEntry);
    }

    /** After a hit whose value this reader cannot use: it is replaced like any invalid entry. */
    public ReadState rejectHit() {
        return transitionTo(Step.CLAIM_INVALID_ENTRY, keyEntry, generationEntry);
    }

    /** Takes the result of {@link Step#CHECK_LOCKS}. A check that has failed counts as a held lock. */
    public ReadState afterLockCheck(boolean locksFree) {
        return locksFree ? transitionTo(Step.LOAD, keyEntry, generationEntry) : bypassRedis();
    }

    public ReadState afterLoad(String loaded) {
        return withPayload(Step.FILL, loaded);
    }

    /** Gives up on Redis for this read. */
    public ReadState bypassRedis() {
        return transitionTo(Step.LOAD_UNCACHED, null, null);
    }

    private ReadState withPayload(Step step, String newPayload) {
        return new ReadState(
                step, keyEpoch, generationEpoch, readId, keyEntry, generationEntry, newPayload, generationPolicy);
    }

    /**
     * Chooses the next step from the entries at the key and at the generation key. The parse methods return null for an entry that is
     * missing, or belongs to another epoch or generation.
     */
    private ReadState evaluateEntries(@Nullable String keyEntry, @Nullable String generationEntry) {
        boolean claimed = claim().equals(keyEntry);
        if (!claimed && EntryFormat.isClaim(keyEntry, keyEpoch.epochId())) {
            return transitionTo(Step.AWAIT_OTHER_LOAD, null, null);
        }
        String generation = EntryFormat.parseGeneration(generationEntry, generationEpoch.epochId());
        // If the cache limits staleness by the token's TTL, its policy rejects tokens that live too long.
        if (generation == null || !generationPolicy.accepts(generation)) {
            return transitionTo(Step.CREATE_GENERATION, keyEntry, generationEntry);
        }
        String value = EntryFormat.parsePayload(keyEntry, keyEpoch.epochId(), generation);
        if (value != null) {
            return new ReadState(
                    Step.HIT, keyEpoch, generationEpoch, readId, keyEntry, generationEntry, value, generationPolicy);
        }
        return transitionTo(claimed ? Step.CHECK_LOCKS : Step.CLAIM_INVALID_ENTRY, keyEntry, generationEntry);
    }

    private ReadState transitionTo(Step step, @Nullable String keyEntry, @Nullable String generationEntry) {
        return new ReadState(
                step, keyEpoch, generationEpoch, readId, keyEntry, generationEntry, null, generationPolicy);
    }

    /** This read's claim, whether it is at the key or not. */
    public String claim() {
        return EntryFormat.encodeClaim(keyEpoch.epochId(), readId);
    }

    private String generation() {
        return String.valueOf(EntryFormat.parseGeneration(generationEntry, generationEpoch.epochId()));
    }
}
