/**
 * Runs the real client on one thread, with a simulated clock, network, topology and servers. A seed decides everything.
 *
 * <p>{@code Simulation} runs one seed. {@code Caller}s make calls while {@code Faults} strike the {@code Servers}, and {@code Promises}
 * judges each execution and each result. {@code SimulatedServersIT} compares the servers with real ones.
 */
package dev.lockstep.client.simulation;
