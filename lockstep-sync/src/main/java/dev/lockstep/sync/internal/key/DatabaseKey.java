package dev.lockstep.sync.internal.key;

import java.nio.ByteBuffer;

/** A key in a database. The bytes of its name must not be changed. */
public record DatabaseKey(int database, ByteBuffer name) {

    public static DatabaseKey of(int database, byte[] name) {
        return new DatabaseKey(database, ByteBuffer.wrap(name));
    }

    /** Whether this is one of the copy's {@link OwnKeys}. */
    public boolean isOwn() {
        return database == 0 && OwnKeys.has(name);
    }

    public byte[] bytes() {
        byte[] bytes = new byte[name.remaining()];
        name.get(name.position(), bytes);
        return bytes;
    }

    @Override
    public String toString() {
        return "key '" + KeyText.brief(bytes()) + "' (database " + database + ")";
    }
}
