package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.topology.Deployment;

/** A bean that changes the {@link Lockstep} that the starter creates, after all properties are applied. */
public interface LockstepCustomizer {

    /** For what only a deployment has, such as {@link Deployment.Builder#addressTranslation}. */
    default void customize(Deployment.Builder deployment) {}

    /** For what only the client has, such as {@link Lockstep.Builder#listener}. */
    default void customize(Lockstep.Builder lockstep) {}
}
