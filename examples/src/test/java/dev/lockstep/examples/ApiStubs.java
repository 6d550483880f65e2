package dev.lockstep.examples;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import javassist.bytecode.AccessFlag;
import javassist.bytecode.AttributeInfo;
import javassist.bytecode.ClassFile;
import javassist.bytecode.FieldInfo;
import javassist.bytecode.InnerClassesAttribute;

/**
 * What users can name of compiled classes, as a jar: no code, no private or package-private members. The same classes give
 * the same bytes.
 *
 * <p>A supertype that users cannot name stays in it, marked as package-private: what they can name inherits from it.
 *
 * <p>The jar also lists the {@linkplain #cases cases} that a {@code switch} can have, since its classes do not say what is sealed.
 */
final class ApiStubs {

    private static final Set<String> ATTRIBUTES = Set.of("Exceptions", "InnerClasses", "Signature");
    private static final String CASES = "cases.txt";
    private static final LocalDateTime NO_TIME = LocalDateTime.of(1980, 1, 1, 0, 0);

    private final Map<String, ClassFile> classes = new HashMap<>();
    private final Map<String, ClassFile> kept = new TreeMap<>();
    private final Set<String> cases = new TreeSet<>();

    private ApiStubs(List<Path> folders) throws IOException {
        for (Path folder : folders) {
            try (Stream<Path> files = Files.walk(folder)) {
                for (Path file :
                        files.filter(each -> each.toString().endsWith(".class")).toList()) {
                    ClassFile one =
                            new ClassFile(new DataInputStream(new ByteArrayInputStream(Files.readAllBytes(file))));
                    classes.put(one.getName(), one);
                }
            }
        }
    }

    static byte[] of(List<Path> folders) throws IOException {
        ApiStubs stubs = new ApiStubs(folders);
        List<ClassFile> api =
                stubs.classes.values().stream().filter(stubs::canBeNamed).toList();
        api.forEach(type -> casesOf(type).forEach(each -> stubs.cases.add(type.getName() + " " + each)));
        api.forEach(stubs::keep);
        return stubs.jar();
    }

    /** The constants of each enum and the permitted subtypes of each sealed type. Jars before df8f11e3 list none. */
    static Map<String, List<String>> cases(byte[] stubs) throws IOException {
        try (ZipInputStream jar = new ZipInputStream(new ByteArrayInputStream(stubs))) {
            for (ZipEntry entry = jar.getNextEntry(); entry != null; entry = jar.getNextEntry()) {
                if (entry.getName().equals(CASES)) {
                    return new String(jar.readAllBytes(), UTF_8)
                            .lines()
                            .map(line -> line.split(" ", 2))
                            .collect(groupingBy(words -> words[0], mapping(words -> words[1], toList())));
                }
            }
            return Map.of();
        }
    }

    private static Stream<String> casesOf(ClassFile type) {
        if ((type.getAccessFlags() & AccessFlag.ENUM) != 0) {
            return type.getFields().stream()
                    .filter(field -> (field.getAccessFlags() & AccessFlag.ENUM) != 0)
                    .map(FieldInfo::getName);
        }
        AttributeInfo permitted = type.getAttribute("PermittedSubclasses");
        if (permitted == null) {
            return Stream.of();
        }
        // Javassist leaves this attribute as bytes: a count, and a place in the constant pool for each class.
        return ByteBuffer.wrap(permitted.get())
                .asCharBuffer()
                .chars()
                .skip(1)
                .mapToObj(type.getConstPool()::getClassInfo);
    }

    private boolean canBeNamed(ClassFile type) {
        if (type.getName().endsWith("package-info")
                || List.of(type.getName().split("\\.")).contains("internal")) {
            return false;
        }
        InnerClassesAttribute nesting = nesting(type);
        int own = nesting == null ? -1 : nesting.find(type.getName());
        if (own < 0) {
            return AccessFlag.isPublic(type.getAccessFlags());
        }
        String outer = nesting.outerClass(own); // null for local and anonymous classes
        return outer != null && isReachable(nesting.accessFlags(own)) && canBeNamed(classes.get(outer));
    }

    private static InnerClassesAttribute nesting(ClassFile type) {
        return (InnerClassesAttribute) type.getAttribute(InnerClassesAttribute.tag);
    }

    private static boolean isReachable(int flags) {
        return AccessFlag.isPublic(flags) || AccessFlag.isProtected(flags);
    }

    private void keep(ClassFile type) {
        if (kept.put(type.getName(), type) != null) {
            return;
        }
        List<String> parents = new ArrayList<>(List.of(type.getInterfaces()));
        parents.add(type.getSuperclass());
        parents.stream().filter(classes::containsKey).map(classes::get).forEach(this::keep);
        if (!canBeNamed(type)) {
            hide(type);
        }
        if (type.getAttribute("PermittedSubclasses") != null) {
            type.setAccessFlags(type.getAccessFlags() | AccessFlag.FINAL); // which it is to users
        }
        type.getMethods().removeIf(method -> !isReachable(method.getAccessFlags()));
        type.getFields().removeIf(field -> !isReachable(field.getAccessFlags()));
        strip(type.getAttributes());
        type.getMethods().forEach(method -> strip(method.getAttributes()));
        type.getFields().forEach(field -> strip(field.getAttributes()));
    }

    private static void strip(List<AttributeInfo> attributes) {
        attributes.removeIf(attribute -> !ATTRIBUTES.contains(attribute.getName()));
    }

    private static void hide(ClassFile type) {
        type.setAccessFlags(AccessFlag.setPackage(type.getAccessFlags()));
        InnerClassesAttribute nesting = nesting(type);
        int own = nesting == null ? -1 : nesting.find(type.getName());
        if (own >= 0) {
            nesting.setAccessFlags(own, AccessFlag.setPackage(nesting.accessFlags(own)));
        }
    }

    private byte[] jar() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ZipOutputStream jar = new ZipOutputStream(bytes)) {
            for (ClassFile type : kept.values()) {
                jar.putNextEntry(entry(type.getName().replace('.', '/') + ".class"));
                type.compact();
                type.write(new DataOutputStream(jar));
            }
            jar.putNextEntry(entry(CASES));
            jar.write(String.join("\n", cases).getBytes(UTF_8));
        }
        return bytes.toByteArray();
    }

    private static ZipEntry entry(String name) {
        ZipEntry entry = new ZipEntry(name);
        entry.setTimeLocal(NO_TIME);
        return entry;
    }
}
