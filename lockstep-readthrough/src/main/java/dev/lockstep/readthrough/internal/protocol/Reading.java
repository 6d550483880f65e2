package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.protocol.GateState.Statement;
import org.jspecify.annotations.Nullable;

/**
 * A read of one key: {@link #next} says what to do, {@code after} takes the result. This record only decides; {@code Reads} has the
 * connections.
 *
 * <p>Why no old value is ever filled: a reader fills a key only if it has set a claim there, and has checked the locks <em>after
 * that</em> and <em>before</em> its load. A writer takes its lock before it deletes the key, and holds it until its commit is
 * visible. So if the load missed a commit, either the reader saw the lock, or the deletion came after the claim and removed it. The
 * same holds for the cache's name, which a writer deletes to clear the cache.
 *
 * <p>A reader that {@linkplain #refresh refreshes} a value has no claim, since others still read the value. It puts its own mark
 * into the value, loads, and replaces only a value with that mark. It need not check the locks: no valid value exists while a
 * writer that has deleted the key is running, and a later deletion removes the mark.
 *
 * @param key what the gate says of the key's slot
 * @param cache what it says of the slot where the cache's name is
 * @param id of the claim or the mark, and of the cache if it has no name yet. Never used before
 * @param atKey what was seen there last; its own claim, or the value with its own mark, while it has that
 * @param atCache what was seen there last
 * @param payload the value, once it is known; with a mark while it is to get one
 */
public record Reading(
        Step next,
        Statement key,
        Statement cache,
        String id,
        @Nullable String atKey,
        @Nullable String atCache,
        @Nullable String payload,
        Naming naming) {

    Reading(
            Step next,
            Statement key,
            Statement cache,
            String id,
            @Nullable String atKey,
            @Nullable String atCache,
            @Nullable String payload) {
        this(next, key, cache, id, atKey, atCache, payload, Naming.LASTING);
    }

    public enum Step {
        /**
         * Set the claim if nothing is at the key, else get what is there ({@code SET key text NX GET}). Get the name of the cache,
         * too; both at the same time, in any order.
         */
        LOOK,
        /** Replace {@link #expected} by {@link #text} where the name of the cache is. */
        NAME,
        /** Replace {@link #expected} by {@link #text} at the key. */
        TAKE_OVER,
        /** Replace {@link #expected} by {@link #text} at the key, which keeps its expiry. */
        MARK,
        /** Ask the database, in a statement and a transaction of its own, whether the locks of the key and of the cache are free. */
        ASK,
        /** Load, in a transaction that begins now and writes nothing. If that fails, go on as with {@link #LEAVE}. */
        LOAD,
        /** Replace {@link #expected} by {@link #text} at the key. Nobody needs to wait for it. */
        FILL,
        /** The payload is the value. */
        SHOW,
        /** Another reader is loading the value. Start again shortly, or load and do not fill. */
        AWAIT,
        /** Load, and do not fill. Remove the claim, {@link #text}, so that others can fill. A refresh ends here. */
        LEAVE
    }

    /** Begins a read with a state of the gate that this process trusts now. */
    static Reading of(GateState gate, int slotOfKey, int slotOfCache, String id) {
        return of(gate, slotOfKey, slotOfCache, id, Naming.LASTING);
    }

    public static Reading of(GateState gate, int slotOfKey, int slotOfCache, String id, Naming naming) {
        Statement key = gate.at(slotOfKey);
        Statement cache = gate.at(slotOfCache);
        boolean closed = key.isClosed() || cache.isClosed();
        return new Reading(closed ? Step.LEAVE : Step.LOOK, key, cache, id, null, null, null, naming);
    }

    /** What to replace: null stands for nothing. */
    public @Nullable String expected() {
        return next == Step.NAME ? atCache : atKey;
    }

    /** What to write. */
    public String text() {
        return switch (next) {
            case NAME -> Entry.name(cache.number(), naming.ofReader(id));
            case MARK, FILL -> Entry.value(key.number(), name(), String.valueOf(payload));
            default -> claim();
        };
    }

    /** The answer to {@link Step#LOOK}. Nothing at the key means that the claim is there now. */
    public Reading after(SeenEntry key, SeenEntry cache) {
        if (!this.key.names(key.history()) || !this.cache.names(cache.history())) {
            return then(Step.LEAVE, null, null);
        }
        return found(key.text() == null ? claim() : key.text(), cache.text());
    }

    /**
     * After {@link Step#SHOW}, for a reader that reloads the value before it expires.
     *
     * @param until when others may do so if this one has not finished
     */
    public Reading refresh(long until) {
        String marked = Payload.marked(String.valueOf(payload), until, id);
        return new Reading(Step.MARK, key, cache, id, atKey, atCache, marked, naming);
    }

    /** The answer to {@link Step#NAME}, {@link Step#TAKE_OVER} and {@link Step#MARK}: what is there afterwards, replaced or not. */
    public Reading after(SeenEntry now) {
        boolean named = next == Step.NAME;
        if (!(named ? cache : key).names(now.history())) {
            return then(Step.LEAVE, null, null);
        }
        if (next == Step.MARK) {
            return text().equals(now.text()) ? then(Step.LOAD, now.text(), atCache) : then(Step.LEAVE, null, null);
        }
        return named ? found(atKey, now.text()) : found(now.text(), atCache);
    }

    /** After {@link Step#SHOW}, if the value is of no use to this reader: it is replaced like any invalid text. */
    public Reading unusable() {
        return then(Step.TAKE_OVER, atKey, atCache);
    }

    /** The answer to {@link Step#ASK}. In doubt the locks are not free. */
    public Reading after(boolean free) {
        return free ? then(Step.LOAD, atKey, atCache) : then(Step.LEAVE, null, null);
    }

    /** The answer to {@link Step#LOAD}. */
    public Reading after(String loaded) {
        return new Reading(Step.FILL, key, cache, id, atKey, atCache, loaded, naming);
    }

    private Reading found(@Nullable String atKey, @Nullable String atCache) {
        boolean claimed = claim().equals(atKey);
        if (!claimed && Entry.isClaim(atKey, key.number())) {
            return then(Step.AWAIT, null, null);
        }
        String name = Entry.nameIn(atCache, cache.number());
        if (name == null || !naming.accepts(name)) {
            return then(Step.NAME, atKey, atCache);
        }
        String value = Entry.payload(atKey, key.number(), name);
        if (value != null) {
            return new Reading(Step.SHOW, key, cache, id, atKey, atCache, value, naming);
        }
        return then(claimed ? Step.ASK : Step.TAKE_OVER, atKey, atCache);
    }

    private Reading then(Step step, @Nullable String atKey, @Nullable String atCache) {
        return new Reading(step, key, cache, id, atKey, atCache, null, naming);
    }

    /** This read's claim, whether it is at the key or not. */
    public String claim() {
        return Entry.claim(key.number(), id);
    }

    private String name() {
        return String.valueOf(Entry.nameIn(atCache, cache.number()));
    }
}
