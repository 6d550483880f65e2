/**
 * Real redis-server processes for tests: one server, a Sentinel group or a cluster on 127.0.0.1, with fault injection.
 *
 * <p>Start with the builder {@link dev.lockstep.local.LocalRedis}. Its {@code start} returns a {@link dev.lockstep.local.LocalDeployment},
 * whose {@link dev.lockstep.local.LocalServer servers} can be killed, frozen and restarted, and whose network
 * {@link dev.lockstep.local.Link links} can be cut and slowed. {@link dev.lockstep.local.SlotMove} reshards a cluster.
 * {@link dev.lockstep.local.LocalEndpoint} puts one address in front of the servers, as a managed service or a proxy does.
 * {@link dev.lockstep.local.LocalProcess} runs an application that can be frozen too, and {@link dev.lockstep.local.SampleLoad} generates
 * the commands of a typical one. {@link dev.lockstep.local.LocalRedisExtension} runs a deployment for the JUnit tests of a class, or of all
 * classes.
 *
 * <p>Guarantees: a deployment that has started is complete (replicas in sync, every Sentinel sees all servers, every node of a cluster
 * reports it as healthy). Whatever ends this JVM, no server and no temporary folder is left 5 seconds later. Passwords are in files that
 * only their owner can read, and nowhere else. {@code ProcessReaper} describes the cleanup, and {@code Network} how the link between two
 * servers is identified.
 *
 * <p>Not supported: data that survives a power cut, access from other machines, non-POSIX systems, and links on anything but Linux.
 */
@NullMarked
package dev.lockstep.local;

import org.jspecify.annotations.NullMarked;
