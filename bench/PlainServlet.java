// SPDX-License-Identifier: Apache-2.0
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.catalina.LifecycleException;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.startup.Tomcat;

/**
 * What Keptlog is measured against by {@code bench/run.py}: the same Tomcat with the same socket and thread settings, and a servlet that reads
 * the body and returns as many bytes as the query says. Under {@code /synced}, it first writes the body to a file and waits for an fsync. Its arguments are the port and a directory.
 */
class PlainServlet extends HttpServlet {
    private final SyncedFile file;

    PlainServlet(SyncedFile file) {
        this.file = file;
    }

    static void main(String[] arguments) throws LifecycleException, IOException {
        var tomcat = new Tomcat();
        tomcat.setBaseDir(arguments[1]);
        var connector = new Connector("org.apache.coyote.http11.Http11NioProtocol");
        connector.setPort(Integer.parseInt(arguments[0]));
        connector.setProperty("address", "127.0.0.1");
        connector.setProperty("maxKeepAliveRequests", "-1");
        connector.setProperty("socket.appReadBufSize", "16384");
        connector.setProperty("socket.appWriteBufSize", "32768");
        connector
                .getProtocolHandler()
                .setExecutor(Executors.newThreadPerTaskExecutor(
                        Thread.ofVirtual().name("request-", 0).factory()));
        tomcat.setConnector(connector);
        var context = tomcat.addContext("", null);
        Tomcat.addServlet(context, "plain", new PlainServlet(new SyncedFile(Path.of(arguments[1], "synced"))));
        context.addServletMappingDecoded("/*", "plain");
        tomcat.start();
        tomcat.getServer().await();
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        InputStream body = request.getInputStream();
        byte[] buffer = new byte[8192];
        boolean synced = request.getRequestURI().equals("/synced");
        for (int read; (read = body.read(buffer)) >= 0; ) {
            if (synced) {
                file.write(ByteBuffer.wrap(buffer, 0, read));
            }
        }
        if (synced) {
            file.awaitSync();
        }
        byte[] reply = new byte[Integer.parseInt(request.getQueryString())];
        response.setStatus(request.getMethod().equals("POST") ? 201 : 200);
        response.setContentType("application/json");
        response.setContentLength(reply.length);
        response.getOutputStream().write(reply);
    }

    /** The least that a log can do: it overwrites one file in a circle, without checksums or an index, and all who wait share an fsync. */
    static final class SyncedFile {
        private static final int BYTES = 64 << 20;
        private static final int CROWD = 8;

        private final FileChannel channel;
        private final AtomicLong end = new AtomicLong();
        private final BlockingQueue<CompletableFuture<Void>> waiting = new LinkedBlockingQueue<>();

        SyncedFile(Path path) throws IOException {
            try (OutputStream zeros = Files.newOutputStream(path)) {
                // Large writes would create large pages in the cache, which are slower to overwrite in small parts.
                for (int written = 0; written < BYTES; written += 16 << 10) {
                    zeros.write(new byte[16 << 10]);
                }
            }
            channel = FileChannel.open(path, StandardOpenOption.WRITE);
            channel.force(true);
            Thread.ofPlatform().daemon().start(this::syncForEver);
        }

        void write(ByteBuffer bytes) throws IOException {
            channel.write(bytes, end.getAndAdd(bytes.remaining()) % BYTES);
        }

        void awaitSync() {
            var synced = new CompletableFuture<Void>();
            waiting.add(synced);
            synced.join();
        }

        private void syncForEver() {
            var group = new ArrayList<CompletableFuture<Void>>();
            try {
                while (true) {
                    group.add(waiting.take());
                    waiting.drainTo(group);
                    long start = System.nanoTime();
                    channel.force(false);
                    long nanos = System.nanoTime() - start;
                    group.forEach(writer -> writer.complete(null));
                    if (group.size() >= CROWD) {
                        // As in Keptlog: they will write again soon, and can share the next fsync.
                        LockSupport.parkNanos(Math.min(nanos, 1_000_000));
                    }
                    group.clear();
                }
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
