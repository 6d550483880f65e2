package dev.lockstep.drill.internal.network;

import dev.lockstep.drill.internal.faults.Pod;
import dev.lockstep.drill.internal.faults.PodMain;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** An {@link ApplicationProgram} in a JVM on a host. */
record Application(Host host, Pod<ApplicationProgram, ApplicationProgram.Progress> pod) {

    /**
     * Starts the JVM.
     *
     * @param jar the lockstep.jar that has the client, and its libraries
     * @param epoll false hides Netty's native transport, which most applications lack
     */
    static Application start(Host host, Path jar, boolean epoll) {
        String classPath = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator, -1))
                .map(entry -> entry.endsWith(".jar") ? jar.toString() : entry)
                .collect(Collectors.joining(File.pathSeparator));
        List<String> arguments = List.of(
                "-Dio.netty.transport.noNative=" + !epoll,
                "-Dlockstep.log-level=INFO",
                "-cp",
                classPath,
                PodMain.class.getName(),
                ApplicationProgram.class.getName());
        return new Application(host, new Pod<>(1, host.startJava(arguments)));
    }

    <T> T ask(PodMain.RemoteTask<ApplicationProgram, T> task) throws InterruptedException {
        return Pod.await(pod.submit(task));
    }

    void tell(PodMain.Command<ApplicationProgram> command) throws InterruptedException {
        Pod.await(pod.execute(command));
    }

    /** Returns when the client is connected. */
    void connect(ApplicationProgram.Client client, String uri) throws InterruptedException {
        String name = host.name;
        tell(program -> program.connect(name, client, uri));
    }
}
