package dev.lockstep.spring.internal.database.follow;

import java.io.Serializable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.expression.ExpressionException;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.TypeReference;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/**
 * Derives the {@link KeyShape} of one method from Spring's default key, or from a SpEL expression. {@code #sku} is a variable,
 * {@code 'sku:' + #sku} is a text with a variable, and {@code {#shopId, #sku}} is a tuple. Each method returns null for a key that it
 * does not understand; no follow rule then applies to that key.
 */
final class KeyShapeParser {
    /** {@code #p0} or {@code #a0}, with the index in group 1; or {@code args[0]}, with the index in group 2. */
    private static final Pattern INDEXED_ARGUMENT =
            Pattern.compile("#[pa](\\d{1,3})|(?:#root\\.)?args\\.?\\[(\\d{1,3})]");
    /** {@code id}, {@code id()} or {@code getId()}. */
    private static final Pattern PROPERTY = Pattern.compile("(?:get(?=[A-Z]))?(\\w+)(?:\\(\\))?");

    private final Method method;
    private final List<String> parameterNames;

    KeyShapeParser(Method method) {
        this.method = method;
        String[] names = new DefaultParameterNameDiscoverer().getParameterNames(method);
        // Invented names include the method's, so that the arguments of two methods never seem to mean the same.
        parameterNames = names != null
                ? List.of(names)
                : IntStream.range(0, method.getParameterCount())
                        .mapToObj(index -> method.getName() + index)
                        .toList();
    }

    List<String> parameterNames() {
        return parameterNames;
    }

    @Nullable
    KeyShape defaultKey() {
        if (method.isVarArgs()) {
            return null;
        }
        return parameterNames.size() == 1 ? argument(0) : KeyShape.tuple(parameterNames);
    }

    @Nullable
    KeyShape parse(String expression) {
        try {
            return parse(new SpelExpressionParser().parseRaw(expression).getAST());
        } catch (ExpressionException e) {
            return null; // Spring reports it with the first call
        }
    }

    private @Nullable KeyShape parse(SpelNode node) {
        List<SpelNode> children = IntStream.range(0, node.getChildCount())
                .mapToObj(node::getChild)
                .toList();
        return switch (node) {
            case StringLiteral literal ->
                KeyShape.literal(String.valueOf(literal.getLiteralValue().getValue()));
            case OpPlus _ when children.size() == 2 -> concat(parse(children.get(0)), parse(children.get(1)));
            case InlineList _ -> parseTuple(children);
            case CompoundExpression _ -> parsePath(children);
            default -> parseReference(node.toStringAST());
        };
    }

    private @Nullable KeyShape parseTuple(List<SpelNode> elements) {
        List<String> names = new ArrayList<>();
        for (SpelNode element : elements) {
            KeyShape shape = parse(element);
            if (shape == null || !shape.isVariable()) {
                return null;
            }
            names.addAll(shape.variables());
        }
        return KeyShape.tuple(names);
    }

    private static @Nullable KeyShape concat(@Nullable KeyShape left, @Nullable KeyShape right) {
        if (left == null || right == null || left.isTuple() || right.isTuple()) {
            return null;
        }
        // Two variables without text may be added as numbers.
        return left.isVariable() && right.isVariable() ? null : left.concat(right);
    }

    /** Parses a chain such as {@code #order.id}, {@code 'sku:'.concat(#sku)}, {@code #id.toString()} or {@code T(Keys).PREFIX}. */
    private @Nullable KeyShape parsePath(List<SpelNode> path) {
        if (path.size() == 1) {
            return parse(path.get(0));
        }
        List<SpelNode> receiver = path.subList(0, path.size() - 1);
        SpelNode last = path.get(receiver.size());
        String text = path.stream().map(SpelNode::toStringAST).collect(Collectors.joining("."));
        if (last instanceof MethodReference call) {
            if (call.getName().equals("concat") && call.getChildCount() == 1) {
                return concat(parsePath(receiver), parse(call.getChild(0)));
            }
            if (call.toStringAST().equals("toString()")) {
                return concat(parsePath(receiver), KeyShape.literal(""));
            }
        } else if (receiver.size() == 1 && receiver.get(0) instanceof TypeReference) {
            return new SpelExpressionParser().parseRaw(text).getValue() instanceof String constant
                    ? KeyShape.literal(constant)
                    : null;
        }
        return parseReference(text);
    }

    /** Parses {@code #root.methodName}, or an argument with any properties, such as {@code #order.id} or {@code #p0.id}. */
    private @Nullable KeyShape parseReference(String text) {
        if (text.matches("(#root\\.)?method(Name|\\.name)")) {
            return KeyShape.literal(method.getName());
        }
        Matcher indexed = INDEXED_ARGUMENT.matcher(text);
        String[] path = (indexed.lookingAt() ? text.substring(indexed.end()) : text).split("\\.", -1);
        int index = path[0].isEmpty() // the indexed argument has been cut off
                ? Integer.parseInt(indexed.group(indexed.group(1) == null ? 2 : 1))
                : parameterNames.stream().map(name -> "#" + name).toList().indexOf(path[0]);
        if (index < 0 || index >= parameterNames.size()) {
            return null;
        }
        StringBuilder name = new StringBuilder(parameterNames.get(index));
        Class<?> type = method.getParameterTypes()[index];
        for (int i = 1; i < path.length; i++) {
            Matcher property = PROPERTY.matcher(path[i]);
            // Any other method, such as hashCode() or toLowerCase(), computes something that no column holds.
            Field field = property.matches() && !isScalar(type)
                    ? ReflectionUtils.findField(type, StringUtils.uncapitalize(property.group(1)))
                    : null;
            if (field == null) {
                return null;
            }
            name.append('.').append(field.getName());
            type = field.getType();
        }
        return shapeOf(name.toString(), type);
    }

    private @Nullable KeyShape argument(int index) {
        return shapeOf(parameterNames.get(index), method.getParameterTypes()[index]);
    }

    private static @Nullable KeyShape shapeOf(String name, Class<?> type) {
        if (type.isRecord()) {
            return KeyShape.tuple(Stream.of(type.getRecordComponents())
                    .map(RecordComponent::getName)
                    .toList());
        }
        return isScalar(type) ? KeyShape.variable(name) : null;
    }

    /** Includes the erased ID types of generic repositories. */
    private static boolean isScalar(Class<?> type) {
        return BeanUtils.isSimpleValueType(type) || type == Object.class || type == Serializable.class;
    }
}
