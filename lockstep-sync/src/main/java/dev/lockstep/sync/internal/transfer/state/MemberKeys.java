package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;

/** The names of the metadata keys of which each member of a copy has its own. */
public record MemberKeys(MetadataKeys copy, Member member) {

    public String leaseOwnerKey() {
        return copy.leaseOwnerKey() + leaseSuffix();
    }

    public String leaseEpochKey() {
        return copy.leaseEpochKey() + leaseSuffix();
    }

    public String drainStatusKey() {
        return leaseOwnerKey() + ":status";
    }

    public String cutOverRequestKey() {
        return copy.checkpointKey(0) + ":order" + cutOverSuffix();
    }

    public String cutOverStatusKey() {
        return copy.checkpointKey(0) + ":report" + cutOverSuffix();
    }

    private String leaseSuffix() {
        return member.isOnly() ? "" : ":" + member.index();
    }

    /** The operator's request goes to member 0, or to the only process, so these two have the same keys. */
    private String cutOverSuffix() {
        return member.index() == 0 ? "" : ":" + member.index();
    }
}
