package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.InfoText;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets only one process at a time make a copy into a target, by a lease in the target itself. Each named copy and each
 * member has its own.
 * Thread-safe.
 *
 * <p>After a crash its successor takes over when the lease ends.
 */
public final class Ownership {
    /* A lease alone is not enough: a paused process does not know that its lease has ended, and its requests may still be in
     * transit. The Fence keeps the target from executing them.
     *
     * The owner renews the lease while it runs. The lease is in slot 0 of the target, where a failover may lose the latest renewal
     * or the latest owner. An owner whose lease was lost finds another name there, or a later epoch, and stops.
     *
     * If the epoch is gone too, the target was emptied. A former owner may then take the lease again; of two only one succeeds. But
     * the deployment may also lead to another server than before, whose data must not be removed. So such a server must be empty,
     * unless a copy that shared the target has come back first. */

    private static final Logger LOG = LoggerFactory.getLogger(Ownership.class);
    private static final String NAME = "lockstep-sync-";
    private static final String MEMBER = " (member ";
    private static final String LEASE_MILLIS = Long.toString(LeaseWatch.LEASE_MILLIS);

    private final String owner;
    private final String run;
    private final CopyOptions options;
    private final OwnKeys own;
    private final CopyRegister register;
    private final Membership membership;
    private final String leaseKey;
    private final String epochKey;
    private volatile long epoch;
    /** The run ids of the servers that the target had when the lease was last seen. */
    private volatile Set<String> servers = Set.of();

    /** Why this process lost the target; null if it has not. */
    private volatile @Nullable String lost;

    /** Each run of a copy in this process has an instance of its own. */
    Ownership(CopyRegister register, CopyOptions options) {
        this.options = options;
        this.register = register;
        this.own = register.own();
        this.run = Long.toHexString(new SecureRandom().nextLong());
        this.membership = new Membership(options);
        this.leaseKey = own.owner(options.member);
        this.epochKey = own.epoch(options.member);
        Member member = Objects.requireNonNullElse(options.dealsFor, options.member);
        this.owner = "process " + ProcessHandle.current().pid() + " on " + host()
                + (member.isOnly() ? " (run " : MEMBER + member + ", run ") + run + ")";
    }

    private static String host() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return "unknown host";
        }
    }

    /** This process, as the lease names it. */
    public String owner() {
        return owner;
    }

    public CopyRegister register() {
        return register;
    }

    public Membership membership() {
        return membership;
    }

    Member member() {
        return options.member;
    }

    /** How the names of the connections that write begin. */
    String connectionName() {
        return NAME + (own.isNamed() ? own.name() + ":" : "") + membership.label() + epoch + "-" + run;
    }

    boolean isOfThisCopy(String connection) {
        return own.isNamed()
                ? connection.startsWith(NAME + own.name() + ":")
                : connection.startsWith(NAME) && !connection.contains(":");
    }

    /**
     * Takes the lease. Waits for the end of a lease that is not being renewed.
     *
     * @throws OperatorNeededException if another live process is the owner; the message names it
     */
    void acquire(ServerConnection node) throws RetryLaterException, InterruptedException {
        LeaseWatch watch = new LeaseWatch();
        while (!(node.ask("SET", leaseKey, owner, "NX", "PX", LEASE_MILLIS) instanceof Reply.Status)) {
            pollOwner(node, watch);
        }
        epoch = node.ask("INCR", epochKey).number(0);
        confirmMembership(node, false);
    }

    /** As {@link #acquire}, but takes no lease, and so works on a full server. */
    public void awaitNoOwner(ServerConnection node) throws RetryLaterException, InterruptedException {
        LeaseWatch watch = new LeaseWatch();
        while (node.ask("GET", leaseKey).bytes() != null) {
            pollOwner(node, watch);
        }
    }

    private void pollOwner(ServerConnection node, LeaseWatch watch) throws RetryLaterException, InterruptedException {
        String other = node.ask("GET", leaseKey).string();
        boolean isRenewed = watch.isRenewed(node.ask("PTTL", leaseKey).number(0));
        // A member that holds the lease of the whole copy only deals, and gives it back.
        boolean isDealing = options.dealsFor != null && other != null && other.contains(MEMBER);
        if (isRenewed && !isDealing) {
            throw new OperatorNeededException("Another process copies to this target"
                    + (own.isNamed() ? " under the name '" + own.name() + "'" : "")
                    + (options.member.isOnly() ? "" : " as member " + options.member) + ": " + other
                    + ". Stop that one first"
                    + (options.member.isOnly() ? "" : ", or give this one another number"));
        }
        if (isRenewed) {
            LOG.info("Waiting for the {}, which prepares the target for all members", other);
        }
        Thread.sleep(LeaseWatch.POLL_MILLIS);
    }

    private void confirmMembership(ServerConnection node, boolean leaseWasGone)
            throws RetryLaterException, InterruptedException {
        String objection = membership.objection(node, leaseWasGone);
        if (objection != null) {
            lost = objection;
            check();
        }
    }

    /**
     * Renews the lease. Call it every second or two.
     *
     * @param others the run ids of the target's servers, to which a failover or a resharding may move the lease
     */
    void keep(ServerConnection node, Set<String> others) throws RetryLaterException, InterruptedException {
        String server = runId(node); // first, so that the renewal vouches for it
        renew(node);
        // An address may lead to a stranger while this connection still reaches the target.
        servers = others.contains(server) ? others : Set.of(server);
    }

    void renew(ServerConnection node) throws RetryLaterException, InterruptedException {
        String now = node.ask("GET", leaseKey).string();
        if (now == null && mayRetake(node)) {
            register.confirm(node, true); // before any other key, so that a sibling recognises the server
            confirmMembership(node, true);
            node.ask("SET", leaseKey, owner, "NX", "PX", LEASE_MILLIS);
            now = node.ask("GET", leaseKey).string();
            if (owner.equals(now)) {
                node.ask("SET", epochKey, Long.toString(epoch), "NX");
            }
        }
        if (!owner.equals(now)) {
            lost = "This process no longer copies to the target: " + (now == null ? "a later one" : now)
                    + " does, since this one stood still, or was cut off, for longer than its lease";
            check();
        }
        node.ask("PEXPIRE", leaseKey, LEASE_MILLIS);
        confirmMembership(node, false);
        register.confirm(node, false);
    }

    /**
     * Whether this process may take a missing lease again: it expired without a new owner, or the target was emptied.
     *
     * @throws OperatorNeededException if this is another server, with data of its own, or an order has ended the copy
     */
    private boolean mayRetake(ServerConnection node) throws RetryLaterException, InterruptedException {
        String latest = node.ask("GET", epochKey).string();
        if (latest != null) {
            return latest.equals(Long.toString(epoch));
        }
        String handedOver = CutOverMark.objection(CutOverMark.read(node), options);
        if (handedOver != null) { // by a later process, while this one stood still
            lost = handedOver;
            check();
        }
        boolean empty = node.keyspace().isEmpty();
        String now = runId(node);
        if (!empty && !servers.contains(now) && !register.findsSibling(node) && !membership.findsDeal(node)) {
            lost = node + " does not know of this copy, and holds other data; expected the server that was copied"
                    + " to so far. If it is to be overwritten, start again";
            check();
        }
        servers = Set.of(now); // before the first write, which another thread of this process would take for other data
        return true;
    }

    private static String runId(ServerConnection node) throws RetryLaterException, InterruptedException {
        InfoText info = node.ask("INFO", "server").info();
        return Objects.requireNonNullElse(info.field("run_id"), "unknown");
    }

    /** @throws OperatorNeededException if another process is the owner, or the target is another server now */
    public void check() {
        String why = lost;
        if (why != null) {
            throw new OperatorNeededException(why);
        }
    }

    /** The commands that restore the lease and the epoch, for the transaction that flushes the target. */
    public List<CommandWords> claim() {
        return List.of(
                CommandWords.of("SET", leaseKey, owner, "PX", LEASE_MILLIS),
                CommandWords.of("SET", epochKey, Long.toString(epoch)));
    }

    /** Deletes the lease, so that a successor need not wait. A first owner that has begun no copy leaves no key behind. */
    void release(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (owner.equals(node.ask("GET", leaseKey).string())) {
            boolean unused = epoch == 1
                    && options.member.isOnly()
                    && node.ask("HGET", own.records(), CopyRecord.SELECTION).bytes() == null;
            node.ask(unused ? CommandWords.of("DEL", leaseKey, epochKey) : CommandWords.of("DEL", leaseKey));
        }
    }
}
