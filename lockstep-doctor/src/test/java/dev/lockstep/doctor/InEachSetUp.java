package dev.lockstep.doctor;

import static dev.lockstep.doctor.Patient.awaitFinding;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;

/** The base of test classes that run once for each {@link SetUp}, and paste cures into a shell. */
abstract class InEachSetUp {

    @Parameter
    SetUp setUp;

    @TempDir
    Path folder;

    Shell shell;

    @BeforeEach
    void open() throws IOException {
        shell = new Shell(folder, setUp);
    }

    LocalDeployment start(LocalRedis plan) {
        return setUp.start(plan, folder);
    }

    String cure(LocalDeployment servers, String code) {
        return awaitFinding(setUp.uri(servers), code).cure();
    }
}
