package dev.lockstep.client.internal.command;

import io.netty.buffer.AbstractByteBufAllocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.UnpooledHeapByteBuf;

/** The buffers into which one thread encodes what it calls, the same ones each time. */
final class Scratch extends AbstractByteBufAllocator {
    /* Lettuce encodes most arguments into a buffer of their own first, whose length it then writes in front of them. Making
     * these buffers took longer than filling them. Netty's own allocators count every byte. */

    private static final int USUAL_BYTES = 1 << 10;
    /** What has grown larger is not kept: there may be very many threads. */
    private static final int MOST_KEPT = 4 << 10;

    private final Kept command = new Kept(this);
    private final Kept argument = new Kept(this);

    Scratch() {
        super(false);
        argument.release();
        command.release();
    }

    /** Whether somebody further up the stack encodes a command: a codec may make a call, too. */
    boolean isInUse() {
        return command.refCnt() > 0;
    }

    /** An empty buffer for a command, to be released before the next one. */
    ByteBuf begin() {
        return command.again();
    }

    /** Whether the buffer will be written again once it is released; else its array belongs to whoever takes it. */
    static boolean keeps(ByteBuf buffer) {
        return buffer.capacity() <= MOST_KEPT;
    }

    @Override
    protected ByteBuf newHeapBuffer(int initialCapacity, int maxCapacity) {
        return argument.refCnt() == 0 && initialCapacity <= MOST_KEPT && maxCapacity == Integer.MAX_VALUE
                ? argument.again()
                : new UnpooledHeapByteBuf(this, initialCapacity, maxCapacity);
    }

    @Override
    protected ByteBuf newDirectBuffer(int initialCapacity, int maxCapacity) {
        return newHeapBuffer(initialCapacity, maxCapacity);
    }

    @Override
    public boolean isDirectBufferPooled() {
        return false;
    }

    /** A buffer that can be used again once it was released. */
    private static final class Kept extends UnpooledHeapByteBuf {

        Kept(ByteBufAllocator allocator) {
            super(allocator, USUAL_BYTES, Integer.MAX_VALUE);
        }

        Kept again() {
            resetRefCnt();
            clear();
            return this;
        }

        @Override
        protected void deallocate() {
            if (!keeps(this)) {
                super.deallocate(); // it grows anew
            }
        }
    }
}
