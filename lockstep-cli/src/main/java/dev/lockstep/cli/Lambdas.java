package dev.lockstep.cli;

import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.InvokeDynamicEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.constant.ConstantDesc;
import java.lang.invoke.LambdaConversionException;
import java.lang.invoke.LambdaMetafactory;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;

/**
 * Links the lambdas and method references of a class without running its code, so that a CDS archive gets their generated classes.
 * Reflection does not show call sites, so this reads them from the class file.
 */
final class Lambdas {

    private Lambdas() {}

    /** Returns how many call sites it has linked. */
    static int link(Class<?> type, byte[] classFile) throws ReflectiveOperationException, LambdaConversionException {
        MethodHandles.Lookup caller = MethodHandles.privateLookupIn(type, MethodHandles.lookup());
        int linked = 0;
        for (PoolEntry entry : ClassFile.of().parse(classFile).constantPool()) {
            if (entry instanceof InvokeDynamicEntry call
                    && call.bootstrap()
                            .bootstrapMethod()
                            .asSymbol()
                            .methodName()
                            .equals("metafactory")) {
                ConstantDesc[] arguments = call.asSymbol().bootstrapArgs();
                LambdaMetafactory.metafactory(
                        caller,
                        call.name().stringValue(),
                        call.typeSymbol().resolveConstantDesc(caller),
                        (MethodType) arguments[0].resolveConstantDesc(caller),
                        (MethodHandle) arguments[1].resolveConstantDesc(caller),
                        (MethodType) arguments[2].resolveConstantDesc(caller));
                linked++;
            }
        }
        return linked;
    }
}
