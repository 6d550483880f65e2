package dev.lockstep.sync.verify;

/** Receives the progress of a comparison. */
@FunctionalInterface
public interface VerifyListener {

    /** Called about four times a second, on the thread that runs the comparison. An exception ends the run. */
    void onProgress(VerifyProgress progress);
}
