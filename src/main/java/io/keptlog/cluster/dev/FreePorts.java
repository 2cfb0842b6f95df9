// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.dev;

import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Finds ports for processes that are about to start on this machine. The ports lie below the range that systems use for outgoing
 * connections: a port from that range could be taken again before the process listens on it.
 *
 * <p>A port is reserved until this process ends, so that no other one hands it out while a server starts or restarts. The reservation is
 * the UDP port with the same number: only one process can have it, and it does not hinder a TCP server.
 */
public final class FreePorts {
    private static final int FIRST = 15_000;
    private static final int COUNT = 16_000;

    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(COUNT));

    /** A socket that nobody refers to would be closed. */
    private static final Queue<DatagramSocket> RESERVED = new ConcurrentLinkedQueue<>();

    private FreePorts() {}

    static int nextFrom(int port) throws IOException {
        NEXT.set(port - FIRST);
        return next();
    }

    public static int next() throws IOException {
        for (int tries = 0; tries < COUNT; tries++) {
            int port = FIRST + Math.floorMod(NEXT.getAndIncrement(), COUNT);
            if (reserve(port) && isFree(port)) {
                return port;
            }
        }
        throw new BindException("No port from " + FIRST + " to " + (FIRST + COUNT - 1) + " is free.");
    }

    /** False if it is reserved already. Test whether it is free only afterwards: the test could disturb the server that it is meant for. */
    private static boolean reserve(int port) throws IOException {
        try {
            return RESERVED.add(new DatagramSocket(port, InetAddress.getLoopbackAddress()));
        } catch (BindException e) {
            return false;
        }
    }

    public static boolean isFree(int port) throws IOException {
        try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return socket.isBound();
        } catch (BindException e) {
            return false;
        }
    }
}
