// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** An object store in memory that counts its requests and fails where a test says. */
public final class MemoryStore implements ObjectStore {
    /** Is called before a request takes effect, and again afterwards. */
    public interface Trouble {
        void at(String request, boolean done) throws IOException;
    }

    public final SortedMap<String, byte[]> objects = Collections.synchronizedSortedMap(new TreeMap<>());
    public final List<String> requests = Collections.synchronizedList(new ArrayList<>());
    public volatile Trouble trouble = (request, done) -> {};

    public static MemoryStore initialised() {
        var store = new MemoryStore();
        try {
            assertThat(ArchiveMarker.init(store)).isTrue();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return store;
    }

    public MemoryStore copy() {
        var copy = new MemoryStore();
        copy.objects.putAll(objects);
        return copy;
    }

    public List<String> keys(String prefix) {
        return List.copyOf(objects.keySet()).stream()
                .filter(key -> key.startsWith(prefix))
                .toList();
    }

    /** From the given step on, nothing answers: each request has one step before its effect and one after it. */
    public void dieAt(int step) {
        var steps = new AtomicInteger();
        trouble = (request, done) -> {
            if (steps.getAndIncrement() >= step) {
                throw new IOException("the store is away");
            }
        };
    }

    public void heal() {
        trouble = (request, done) -> {};
    }

    public void damage(String key) {
        byte[] bytes = objects.get(key).clone();
        bytes[bytes.length / 2] ^= 1;
        objects.put(key, bytes);
    }

    private <T> T serve(String request, Supplier<T> effect) throws IOException {
        requests.add(request);
        trouble.at(request, false);
        T result = effect.get();
        trouble.at(request, true);
        return result;
    }

    @Override
    public byte @Nullable [] get(String key) throws IOException {
        return serve("GET " + key, () -> objects.get(key));
    }

    @Override
    public void put(String key, ByteBuffer content) throws IOException {
        byte[] bytes = new byte[content.remaining()];
        content.duplicate().get(bytes);
        serve("PUT " + key, () -> objects.put(key, bytes));
    }

    @Override
    public boolean create(String key, byte[] content) throws IOException {
        return serve("PUT " + key, () -> objects.putIfAbsent(key, content) == null);
    }

    @Override
    public void delete(String key) throws IOException {
        serve("DELETE " + key, () -> objects.remove(key));
    }

    @Override
    public void list(String prefix, Predicate<String> visitor) throws IOException {
        boolean _ = serve("LIST " + prefix, () -> keys(prefix)).stream().allMatch(visitor);
    }
}
