package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.Redirect;

/** Takes a call from a lane that is done with it. */
public interface CallRouter {

    /** Notes what the session has seen, and gives the reply to the caller once the call's promises hold. */
    void answer(Attempt attempt, Call call);

    /** Follows a redirect. The lane has taken the call back. */
    void redirected(Call call, Redirect redirect);

    /** Whether the call's slot has left this shard or is leaving it, so that the call should not wait here. */
    boolean hasLeft(Call call);

    /** Sends the call to the present owner of its slot, a moment later. The caller may hold a lock. */
    void passOn(Call call);
}
