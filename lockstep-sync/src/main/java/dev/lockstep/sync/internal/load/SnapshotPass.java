package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.SnapshotCopy;
import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.TargetRefusedException;
import dev.lockstep.sync.internal.rdb.ModuleData;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The part of a {@link FilePass} that concerns one snapshot. Confined to one thread. */
final class SnapshotPass implements SnapshotCopy.Watch {

    private final FilePass.Target target;
    private final CopyContext context;
    private final Expiries expiries;
    private final FileLibraries libraries;
    private final ProgressSink progress;
    private long at;

    SnapshotPass(FilePass.Target target, Expiries expiries, FileLibraries libraries, ProgressSink progress) {
        this.libraries = libraries;
        this.target = target;
        this.context = target.context();
        this.expiries = expiries;
        this.progress = progress;
    }

    void run(SoundFile file) throws IOException, RetryLaterException, InterruptedException {

        try {
            copy(file.snapshot());
            marked(file.snapshotEnd());
        } catch (TargetRefusedException e) {
            throw new OperatorNeededException(
                    file.file().path() + " cannot be loaded at "
                            + new SnapshotKeys(file.snapshot()).refusalAt(e.place(), String.valueOf(e.getMessage())),
                    e);
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException(file.file().path() + " cannot be loaded. " + e.getMessage(), e);
        }
    }

    private void copy(SnapshotBytes snapshot) throws IOException, RetryLaterException, InterruptedException {
        SnapshotCopy copy = new SnapshotCopy(
                snapshot,
                target.primaries(),
                context.targetFormat(),
                context.databases(),
                target.selection(),
                context.losses(),
                context.leftOut());
        copy.times(expiries::inSnapshot, expiries.areProvisional() ? expiries.fields() : null);
        TargetCheck rehearsal = target.rehearsal();
        if (rehearsal != null) {
            copy.rehearse(rehearsal);
        }
        copy.run(0, this);
        if (rehearsal != null) {
            rehearsal.sourceUsed(copy.facts().number("used-mem", 0));
        }
        expiries.noteFields(copy.timedFields());
        copy.facts().leftOut().forEach(type -> context.leftOut().accept(ModuleData.leftOut(type)));
    }

    @Override
    public boolean present(int database, ByteBuffer name) {
        DatabaseKey key = new DatabaseKey(database, name);
        if (target.selection().databaseAtTarget(database) >= context.databases() && !key.isOwn()) {
            throw new OperatorNeededException("The " + key + " has no place: the target has only "
                    + (context.databases() == 1 ? "database 0" : context.databases() + " databases")
                    + ". Choose with --databases and --map-database");
        }
        KeptKeys kept = target.kept();
        return kept == null || !kept.skips(key);
    }

    @Override
    public void library(byte @Nullable [] code) {
        if (code != null) {
            libraries.add(code);
        }
    }

    @Override
    public boolean takesLibrary() {
        return false;
    }

    @Override
    public void marked(long place) throws RetryLaterException, InterruptedException {
        progress.advance(place - at);
        at = place;
    }
}
