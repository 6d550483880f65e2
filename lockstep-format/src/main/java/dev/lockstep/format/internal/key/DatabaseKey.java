package dev.lockstep.format.internal.key;

import java.nio.ByteBuffer;

/** A key in a database. The bytes of its name must not be changed. */
public record DatabaseKey(int database, ByteBuffer name) {

    public static DatabaseKey of(int database, byte[] name) {
        return new DatabaseKey(database, ByteBuffer.wrap(name));
    }

    /** Whether this is one of the keys in which a copy stores its own state. */
    public boolean isMetadataKey() {
        return database == 0 && MetadataKeys.isMetadataKey(name);
    }

    public byte[] bytes() {
        byte[] bytes = new byte[name.remaining()];
        name.get(name.position(), bytes);
        return bytes;
    }

    @Override
    public String toString() {
        return "key '" + KeyText.abbreviate(bytes()) + "' (database " + database + ")";
    }
}
