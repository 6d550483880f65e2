package dev.lockstep.topology.internal;

import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.epoll.EpollTcpInfo;
import io.netty.channel.unix.IntegerUnixChannelOption;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Limits how long sent data may stay unacknowledged, by {@code TCP_USER_TIMEOUT}. Needs Netty's optional epoll transport.
 *
 * <p>Linux applies that option also to a live peer that has stopped reading, such as a slow client or a busy server. So it is set only
 * while the peer misses packets. The kernel counts from the first retransmission, however late the option is set.
 */
final class TcpUserTimeout implements Runnable {

    private static final int CHECKS_PER_TIMEOUT = 3;

    /** Since Linux 6.15. It caps the pause between retransmissions, and between the probes of a peer that does not read. */
    private static final ChannelOption<Integer> TCP_RTO_MAX_MS = new IntegerUnixChannelOption("TCP_RTO_MAX_MS", 6, 44);

    private static final int MIN_RTO_MAX_MILLIS = 1_000;
    private static final int MAX_RTO_MAX_MILLIS = 120_000;

    private final EpollSocketChannel channel;
    private final int timeoutMillis;
    private boolean enabled;

    private TcpUserTimeout(EpollSocketChannel channel, int timeoutMillis) {
        this.channel = channel;
        this.timeoutMillis = timeoutMillis;
    }

    /** Leaves a timeout alone that the application has set. */
    static void start(Channel epollChannel, Duration timeout) {
        EpollSocketChannel channel = (EpollSocketChannel) epollChannel;
        if (channel.config().getTcpUserTimeout() != 0) {
            return;
        }
        int timeoutMillis = Math.toIntExact(timeout.toMillis());
        int periodMillis = timeoutMillis / CHECKS_PER_TIMEOUT;
        try {
            channel.config()
                    .setOption(TCP_RTO_MAX_MS, Math.clamp(periodMillis, MIN_RTO_MAX_MILLIS, MAX_RTO_MAX_MILLIS));
        } catch (ChannelException olderKernel) {
            // The pauses grow to two minutes.
        }
        Future<?> checks = channel.eventLoop()
                .scheduleWithFixedDelay(
                        new TcpUserTimeout(channel, timeoutMillis), periodMillis, periodMillis, TimeUnit.MILLISECONDS);
        var _ = channel.closeFuture().addListener(_ -> checks.cancel(false));
    }

    @Override
    public void run() {
        if (channel.isActive()) {
            EpollTcpInfo info = channel.tcpInfo();
            // For a peer that does not read, the option takes effect at the next probe. So two lost ones are not
            // enough.
            boolean missesPackets = info.retransmits() > 0 || info.probes() > 2;
            if (missesPackets != enabled) {
                enabled = missesPackets;
                channel.config().setTcpUserTimeout(enabled ? timeoutMillis : 0);
            }
        }
    }
}
