package dev.lockstep.format.internal.rdb;

/**
 * A value in its RDB encoding, which can be read any number of times.
 *
 * @param bytes the encoded value, without its type byte and key
 * @param attributes what precedes the key: its BLESS flag and the metadata of modules
 * @param templates the snapshot's shared lists of field names, to which a hash may refer
 */
record StoredValue(RdbType type, SnapshotBytes bytes, long length, KeyAttributes attributes, HashTemplates templates) {

    /** A cursor at its first byte. */
    RdbWindow open() {
        return RdbWindow.over(bytes, length);
    }
}
