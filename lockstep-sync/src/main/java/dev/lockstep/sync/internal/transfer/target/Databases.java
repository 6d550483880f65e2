package dev.lockstep.sync.internal.transfer.target;

/** The databases that a scan or a flush covers. */
public sealed interface Databases {

    Databases ALL = new All();

    default boolean contains(int database) {
        return !(this instanceof Only(int number)) || number == database;
    }

    record All() implements Databases {}

    record Only(int number) implements Databases {}
}
