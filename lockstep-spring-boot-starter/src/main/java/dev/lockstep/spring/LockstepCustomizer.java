package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.topology.Deployment;

/** A bean that changes the {@link Lockstep} that the starter creates, after all properties are applied. */
public interface LockstepCustomizer {

    /** Customizes the connection settings, such as {@link Deployment.Builder#addressTranslation}. */
    default void customize(Deployment.Builder deployment) {}

    /** Customizes the client's settings, such as {@link Lockstep.Builder#listener}. */
    default void customize(Lockstep.Builder lockstep) {}
}
