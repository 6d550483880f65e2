package dev.lockstep.localdatabase;

import java.nio.file.Path;
import java.util.List;

/**
 * Builds the configuration and command line of Pgpool-II. Its backends are two forwarders that always lead to the current primary and
 * replica, so it needs no failover of its own.
 */
final class Pgpool {

    private Pgpool() {}

    static List<String> command(
            Path program,
            ServerWorkspace workspace,
            TcpForwarder primary,
            TcpForwarder replica,
            List<String> settings) {
        String configuration = """
                backend_clustering_mode = 'streaming_replication'
                listen_addresses = '127.0.0.1'
                port = %2$d
                pcp_listen_addresses = ''
                socket_dir = '%1$s'
                unix_socket_directories = '%1$s'
                pcp_socket_dir = '%1$s'
                wd_ipc_socket_dir = '%1$s'
                logdir = '%1$s'
                pid_file_name = '%1$s/pid'
                pool_passwd = ''
                backend_hostname0 = '127.0.0.1'
                backend_port0 = %3$d
                backend_weight0 = 0
                backend_flag0 = 'ALWAYS_PRIMARY|DISALLOW_TO_FAILOVER'
                backend_hostname1 = '127.0.0.1'
                backend_port1 = %4$d
                backend_weight1 = 1
                backend_flag1 = 'DISALLOW_TO_FAILOVER'
                load_balance_mode = on
                failover_on_backend_error = off
                health_check_period = 0
                sr_check_period = 0
                sr_check_user = 'postgres'
                num_init_children = 64
                max_pool = 1
                connection_cache = off
                serialize_accept = on
                child_life_time = 0
                """.formatted(workspace.file(""), workspace.port(), primary.port(), replica.port());
        return List.of(
                program.toAbsolutePath().toString(),
                "--dont-detach",
                "--config-file=" + workspace.write("pgpool.conf", configuration + String.join("\n", settings) + "\n"),
                "--pcp-file=" + workspace.write("pcp.conf", ""),
                "--hba-file=" + workspace.write("pool_hba.conf", ""));
    }
}
