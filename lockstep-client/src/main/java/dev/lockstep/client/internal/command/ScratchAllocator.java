package dev.lockstep.client.internal.command;

import io.netty.buffer.AbstractByteBufAllocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.UnpooledHeapByteBuf;

/** A per-thread allocator that reuses two heap buffers for encoding commands. */
final class ScratchAllocator extends AbstractByteBufAllocator {
    /* Lettuce first encodes most arguments into a temporary buffer, to learn the length that it must write before them. Allocating
     * these buffers took longer than filling them, and Netty's own allocators count every byte. */

    private static final int INITIAL_BYTES = 1 << 10;
    /** A thread does not keep a larger buffer, since there may be very many threads. */
    private static final int MAX_RETAINED_BYTES = 4 << 10;

    private final ReusableBuffer commandBuffer = new ReusableBuffer(this);
    private final ReusableBuffer argumentBuffer = new ReusableBuffer(this);

    ScratchAllocator() {
        super(false);
        // A new buffer has a reference count of 1. Releasing it marks it as free.
        argumentBuffer.release();
        commandBuffer.release();
    }

    /** Whether this thread is already encoding a command further up its stack. That happens if a codec makes a call. */
    boolean isInUse() {
        return commandBuffer.refCnt() > 0;
    }

    /** An empty buffer for a command. The caller must release it before the next command. */
    ByteBuf acquire() {
        return commandBuffer.reacquire();
    }

    /** Whether the buffer is reused after its release. If not, the caller may keep its array. */
    static boolean isReused(ByteBuf buffer) {
        return buffer.capacity() <= MAX_RETAINED_BYTES;
    }

    @Override
    protected ByteBuf newHeapBuffer(int initialCapacity, int maxCapacity) {
        return argumentBuffer.refCnt() == 0 && initialCapacity <= MAX_RETAINED_BYTES && maxCapacity == Integer.MAX_VALUE
                ? argumentBuffer.reacquire()
                : new UnpooledHeapByteBuf(this, initialCapacity, maxCapacity);
    }

    /**
     * Grows a large buffer to the required size plus some slack, or by half if that is more. Netty's default grows in steps of 4 MiB, and
     * so would copy a large command many times.
     */
    @Override
    public int calculateNewCapacity(int minCapacity, int maxCapacity) {
        return minCapacity <= MAX_RETAINED_BYTES
                ? super.calculateNewCapacity(minCapacity, maxCapacity)
                : (int) Math.min(
                        maxCapacity,
                        Math.max(
                                (long) minCapacity + INITIAL_BYTES,
                                3L * Math.min(minCapacity, commandBuffer.capacity()) / 2));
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
    private static final class ReusableBuffer extends UnpooledHeapByteBuf {

        ReusableBuffer(ByteBufAllocator allocator) {
            super(allocator, INITIAL_BYTES, Integer.MAX_VALUE);
        }

        ReusableBuffer reacquire() {
            resetRefCnt();
            clear();
            return this;
        }

        @Override
        protected void deallocate() {
            if (!isReused(this)) {
                super.deallocate(); // the next use allocates a new array
            }
        }
    }
}
