package dev.lockstep.sync.internal.transfer.target;

/** The databases that a scan or a flush covers. */
public sealed interface Databases {

    Databases ALL = new All();

    boolean contains(int database);

    record All() implements Databases {
        @Override
        public boolean contains(int database) {
            return true;
        }
    }

    record Only(int number) implements Databases {
        @Override
        public boolean contains(int database) {
            return database == number;
        }
    }
}
