package dev.lockstep.cli.shared;

import picocli.CommandLine.IVersionProvider;

/** What {@code --version} prints. */
final class VersionProvider implements IVersionProvider {

    @Override
    public String[] getVersion() {
        String version = VersionProvider.class.getPackage().getImplementationVersion();
        return new String[] {
            "lockstep " + (version == null ? "(built from source)" : version) + ", Java "
                    + System.getProperty("java.version")
        };
    }
}
