package dev.lockstep.client;

import dev.lockstep.topology.NodeAddress;

/**
 * A server setting under which the replication offset may cover data that the server lacks. Lockstep's reports of lost writes may then be
 * wrong.
 *
 * @param node the server
 * @param name the setting's name in the server's configuration
 * @param value the setting's value
 * @param consequence a readable description of the risk, and of what to set instead
 */
public record UnsafeSetting(NodeAddress node, String name, String value, String consequence) {

    @Override
    public String toString() {
        return "Unsafe setting on " + node + ": with " + name + " " + value + ", " + consequence;
    }
}
