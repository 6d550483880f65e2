package dev.lockstep.client.internal.command;

import io.netty.buffer.AbstractByteBufAllocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.UnpooledHeapByteBuf;

/** The buffers that one thread reuses to encode its commands. */
final class Scratch extends AbstractByteBufAllocator {
    /* Lettuce first encodes most arguments into a temporary buffer, to learn the length that it must write before them. Allocating
     * these buffers took longer than filling them, and Netty's own allocators count every byte. */

    private static final int USUAL_BYTES = 1 << 10;
    /** A thread does not keep a larger buffer, since there may be very many threads. */
    private static final int MOST_KEPT = 4 << 10;

    private final Kept command = new Kept(this);
    private final Kept argument = new Kept(this);

    Scratch() {
        super(false);
        argument.release();
        command.release();
    }

    /** Whether this thread is already encoding a command further up its stack. That happens if a codec makes a call. */
    boolean isInUse() {
        return command.refCnt() > 0;
    }

    /** An empty buffer for a command. The caller must release it before the next command. */
    ByteBuf begin() {
        return command.again();
    }

    /** Whether the buffer is reused after its release. If not, the caller may keep its array. */
    static boolean keeps(ByteBuf buffer) {
        return buffer.capacity() <= MOST_KEPT;
    }

    @Override
    protected ByteBuf newHeapBuffer(int initialCapacity, int maxCapacity) {
        return argument.refCnt() == 0 && initialCapacity <= MOST_KEPT && maxCapacity == Integer.MAX_VALUE
                ? argument.again()
                : new UnpooledHeapByteBuf(this, initialCapacity, maxCapacity);
    }

    /** One large value gets the room that it needs. Otherwise the buffer grows by half, where Netty would copy it again for each 4 MiB. */
    @Override
    public int calculateNewCapacity(int minCapacity, int maxCapacity) {
        return minCapacity <= MOST_KEPT
                ? super.calculateNewCapacity(minCapacity, maxCapacity)
                : (int) Math.min(
                        maxCapacity,
                        Math.max((long) minCapacity + USUAL_BYTES, 3L * Math.min(minCapacity, command.capacity()) / 2));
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
                super.deallocate(); // the next use allocates a new array
            }
        }
    }
}
