package dev.lockstep.cli.data;

import dev.lockstep.topology.NodeAddress;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** The secret name to which one node has renamed the PSYNC command, given as {@code HOST:PORT=NAME}. */
record NodePsync(NodeAddress node, String name) {

    @Override
    public String toString() {
        return node + "=***";
    }

    static final class Converter implements ITypeConverter<NodePsync> {
        @Override
        public NodePsync convert(String text) {
            int equals = text.indexOf('=');
            try {
                return new NodePsync(
                        NodeAddress.parse(text.substring(0, Math.max(0, equals))), text.substring(equals + 1));
            } catch (IllegalArgumentException e) {
                // That message would quote the text, which may be the secret.
                throw new TypeConversionException("expected HOST:PORT=NAME, such as 10.0.0.1:6379=xk7psync");
            }
        }
    }
}
