package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.ParsingConverter;
import dev.lockstep.sync.Member;
import picocli.CommandLine.ITypeConverter;

/** Reads a member, such as {@code 0/3}. */
final class TypedMember implements ITypeConverter<Member> {
    @Override
    public Member convert(String text) {
        return new ParsingConverter<>(Member::parse).convert(text);
    }
}
