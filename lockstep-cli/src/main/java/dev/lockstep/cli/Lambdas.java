package dev.lockstep.cli;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.invoke.LambdaConversionException;
import java.lang.invoke.LambdaMetafactory;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandleInfo;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.ArrayList;
import java.util.List;

/**
 * Links the lambdas and method references of a class without running its code, so that a CDS archive gets their generated classes.
 * Reflection does not show call sites, so this reads them from the class file (JVMS 4.4 and 4.7.23).
 */
final class Lambdas {
    private static final int INVOKE_DYNAMIC = 18;

    private final MethodHandles.Lookup caller;
    private final Constant[] pool;

    /** Of each bootstrap method, the indexes in the pool of its handle and then of its arguments. */
    private final List<int[]> bootstraps = new ArrayList<>();

    /** An entry of the constant pool: a text, or up to two numbers, which are mostly indexes of other entries. */
    private record Constant(int tag, int first, int second, String text) {}

    private Lambdas(Class<?> type, DataInputStream in) throws IOException, IllegalAccessException {
        caller = MethodHandles.privateLookupIn(type, MethodHandles.lookup());
        in.skipNBytes(8); // magic and version
        pool = new Constant[in.readUnsignedShort()];
        for (int i = 1; i < pool.length; i++) {
            int tag = in.readUnsignedByte();
            pool[i] = switch (tag) {
                case 1 -> new Constant(tag, 0, 0, in.readUTF());
                case 5, 6 -> new Constant(tag, in.readInt(), in.readInt(), "");
                case 7, 8, 16, 19, 20 -> new Constant(tag, in.readUnsignedShort(), 0, "");
                case 15 -> new Constant(tag, in.readUnsignedByte(), in.readUnsignedShort(), "");
                default -> new Constant(tag, in.readUnsignedShort(), in.readUnsignedShort(), "");
            };
            if (tag == 5 || tag == 6) {
                i++; // a long or a double takes two entries
            }
        }
        in.skipNBytes(6); // flags, class and superclass
        in.skipNBytes(2L * in.readUnsignedShort()); // interfaces
        skipMembers(in); // fields
        skipMembers(in); // methods
        readAttributes(in);
    }

    /** Returns how many call sites it has linked. */
    static int link(Class<?> type, byte[] classFile)
            throws IOException, ReflectiveOperationException, LambdaConversionException {
        return new Lambdas(type, new DataInputStream(new ByteArrayInputStream(classFile))).link();
    }

    private int link() throws ReflectiveOperationException, LambdaConversionException {
        int linked = 0;
        for (Constant site : pool) {
            if (site == null || site.tag() != INVOKE_DYNAMIC) {
                continue;
            }
            int[] bootstrap = bootstraps.get(site.first());
            if (name(pool[pool[bootstrap[0]].second()]).equals("metafactory")) {
                LambdaMetafactory.metafactory(
                        caller,
                        name(site),
                        type(site),
                        methodType(pool[bootstrap[1]].first()),
                        handle(pool[bootstrap[2]]),
                        methodType(pool[bootstrap[3]].first()));
                linked++;
            }
        }
        return linked;
    }

    private MethodHandle handle(Constant handle) throws ReflectiveOperationException {
        Constant method = pool[handle.second()];
        String ownerName = pool[pool[method.first()].first()].text().replace('/', '.');
        Class<?> owner = Class.forName(ownerName, false, caller.lookupClass().getClassLoader());
        return switch (handle.first()) {
            case MethodHandleInfo.REF_invokeStatic -> caller.findStatic(owner, name(method), type(method));
            case MethodHandleInfo.REF_newInvokeSpecial -> caller.findConstructor(owner, type(method));
            case MethodHandleInfo.REF_invokeSpecial ->
                caller.findSpecial(owner, name(method), type(method), caller.lookupClass());
            default -> caller.findVirtual(owner, name(method), type(method));
        };
    }

    private String name(Constant methodOrSite) {
        return pool[pool[methodOrSite.second()].first()].text();
    }

    private MethodType type(Constant methodOrSite) {
        return methodType(pool[methodOrSite.second()].second());
    }

    private MethodType methodType(int descriptor) {
        return MethodType.fromMethodDescriptorString(
                pool[descriptor].text(), caller.lookupClass().getClassLoader());
    }

    private void skipMembers(DataInputStream in) throws IOException {
        for (int members = in.readUnsignedShort(); members > 0; members--) {
            in.skipNBytes(6); // flags, name and descriptor
            readAttributes(in);
        }
    }

    private void readAttributes(DataInputStream in) throws IOException {
        for (int attributes = in.readUnsignedShort(); attributes > 0; attributes--) {
            String name = pool[in.readUnsignedShort()].text();
            int length = in.readInt();
            if (!name.equals("BootstrapMethods")) {
                in.skipNBytes(length);
                continue;
            }
            for (int methods = in.readUnsignedShort(); methods > 0; methods--) {
                int handle = in.readUnsignedShort();
                int[] bootstrap = new int[1 + in.readUnsignedShort()];
                bootstrap[0] = handle;
                for (int i = 1; i < bootstrap.length; i++) {
                    bootstrap[i] = in.readUnsignedShort();
                }
                bootstraps.add(bootstrap);
            }
        }
    }
}
