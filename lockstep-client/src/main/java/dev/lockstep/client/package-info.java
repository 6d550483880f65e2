/**
 * One deployment as one consistent cache: reads that are as fresh as promised from any copy, failovers that calls wait out,
 * and failures that say what became of a call.
 *
 * <p>Starting points: {@link dev.lockstep.client.Lockstep}, the entry; {@link dev.lockstep.client.View}, what calls are made
 * on; inside, {@code CommandPath}, the way of every call. Promise: a session's reads show its own writes and never go back
 * in time without the session being told; nothing is executed twice that must not be; no call outlives its timeout. An
 * acknowledged write survives a failover where its {@link dev.lockstep.client.Durability} asks for that.
 *
 * <p>A map of the package, from the door down:
 *
 * <ul>
 *   <li>The door: Lockstep, View, Session, Exclusive with its path, PubSubs with KeyEvents; the policies, events and exceptions
 *       that users name.
 *   <li>Whose slot it is: Routes, ShardRoute, Way, Crossing, Evacuation, Dispatches.
 *   <li>Durable writes: GroupCommit, Losses, WriteJournal, Repair.
 *   <li>To the primary: PrimaryLane, PrimaryTenure, Succession, GivenBack, AfterLoss, BlockingLane, HeldCalls.
 *   <li>To the replicas: Replicas, ReplicaLane, ReplicaTenure, ReadBatch, Sampler.
 *   <li>Values that are kept: TrackedReads, TrackedLane, TrackedTenure, Trackers, Shelf, Warrant, Era, Fill.
 *   <li>Answers with their history: Witness, Testimony, Witnessed, Provenance.
 *   <li>One connection: LinkOpener, NodeLink, Outbox, Attempt, Fence, SettingsCheck, LoneCallers.
 *   <li>One call: ViewConnection, CallQueue, CommandPath, SlotPath, Call, Part, Gathering, LoneCall, Deadlines, Scans, Scripts.
 *   <li>What a session has seen: Floors, Floor, Mark, Lineage, Samples, SeenElsewhere.
 *   <li>Commands: CommandTraits, KeySpec, Request, Redirect, Join.
 * </ul>
 */
@NullMarked
package dev.lockstep.client;

import org.jspecify.annotations.NullMarked;
