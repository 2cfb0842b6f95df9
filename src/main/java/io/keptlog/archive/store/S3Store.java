// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import com.google.common.base.Throwables;
import com.google.common.io.ByteStreams;
import io.keptlog.archive.store.TimedCalls.Progress;
import io.keptlog.domain.Deadline;
import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Base64;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import javax.xml.stream.XMLStreamException;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * Objects in a bucket. Credentials come from the SDK's default chain. Requests are plain enough for stores other than AWS: {@code Content-MD5}
 * instead of the SDK's newer checksums, and no chunked encoding.
 */
final class S3Store implements ObjectStore {
    private static final Logger LOG = LoggerFactory.getLogger(S3Store.class);

    private static final Duration TRY_TIMEOUT = Duration.ofMinutes(10);
    private static final int TRIES = 4;
    private static final int PARALLELISM = 8;

    /** How long a conditional write is retried while the store reports another write to the same key in progress. */
    private static final Duration CONFLICT_WAIT = Duration.ofSeconds(30);

    private static final Duration CONFLICT_PAUSE = Duration.ofMillis(250);

    private static final int CONFLICT = 409;
    private static final int PRECONDITION_FAILED = 412;
    private static final int NOT_IMPLEMENTED = 501;

    private final S3Client client;
    private final String bucket;
    private final String root;
    private final TimedCalls calls;
    private final AtomicBoolean warnedOfVersions = new AtomicBoolean();

    private S3Store(S3Client client, ArchiveUrl.Bucket url, Duration silence) {
        this.client = client;
        this.bucket = url.name();
        this.root = url.prefix();
        this.calls = TimedCalls.toSockets(silence);
    }

    static ObjectStore open(ArchiveUrl.Bucket url) throws IOException {
        return open(url, TimedCalls.SILENCE);
    }

    static ObjectStore open(ArchiveUrl.Bucket url, Duration silence) throws IOException {
        S3Connections.install();
        S3ClientBuilder builder = S3Client.builder()
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                .forcePathStyle(url.pathStyle())
                .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false).expectContinueEnabled(false))
                // The circuit breaker would end all retries after an outage, until many requests have succeeded.
                .overrideConfiguration(all -> all.apiCallAttemptTimeout(TRY_TIMEOUT)
                        .retryStrategy(AwsRetryStrategy.standardRetryStrategy().toBuilder()
                                .maxAttempts(TRIES)
                                .circuitBreakerEnabled(false)
                                .retryOnException(S3Store::isCutAnswer)
                                .build()));
        if (url.region() != null) {
            builder.region(Region.of(url.region()));
        } else if (url.endpoint() != null && System.getenv("AWS_REGION") == null) {
            builder.region(Region.US_EAST_1);
        }
        if (url.endpoint() != null) {
            builder.endpointOverride(url.endpoint());
        }
        try {
            return new S3Store(builder.build(), url, silence);
        } catch (SdkException e) {
            throw S3Failures.failed("be opened", e);
        }
    }

    @Override
    public byte @Nullable [] get(String key) throws IOException {
        Optional<byte[]> content = call("read " + key, progress -> {
            try {
                return Optional.of(client.getObject(
                        get -> get.bucket(bucket).key(root + key),
                        (response, body) -> read(response.contentLength(), watched(body, progress))));
            } catch (NoSuchKeyException e) {
                return Optional.empty();
            } catch (S3Exception e) {
                if (S3Failures.code(e).equals("InvalidObjectState")) {
                    throw new UnreadableObjectException(
                            key,
                            "it is in cold storage, from which the store can bring it back; " + S3Failures.reason(e),
                            e);
                }
                if (S3Failures.code(e).equals("AccessDenied") && isUnlisted(key, e)) {
                    return Optional.empty();
                }
                throw e;
            }
        });
        return content.orElse(null);
    }

    /**
     * Returns whether a listing shows that the key does not exist. Ceph answers "access denied" for a missing key if
     * the permission to list is limited to a prefix.
     */
    private boolean isUnlisted(String key, S3Exception denial) {
        try {
            return client
                    .listObjectsV2(
                            list -> list.bucket(bucket).prefix(root + key).maxKeys(1))
                    .contents()
                    .stream()
                    .noneMatch(object -> object.key().equals(root + key));
        } catch (SdkException e) {
            denial.addSuppressed(e);
            return false;
        }
    }

    private static InputStream watched(InputStream body, Progress progress) {
        return new FilterInputStream(body) {
            @Override
            public int read(byte[] into, int at, int length) throws IOException {
                progress.made();
                return in.read(into, at, length);
            }
        };
    }

    /**
     * Returns whether the store's response was cut off, so that the request should be retried. That can be a listing,
     * or a 404 whose missing body would have said whether the key or the bucket is absent.
     */
    private static boolean isCutAnswer(Throwable e) {
        return e instanceof S3Exception answer
                ? answer.awsErrorDetails() == null || answer.awsErrorDetails().errorCode() == null
                : Throwables.getCausalChain(e).stream().anyMatch(XMLStreamException.class::isInstance);
    }

    private static byte[] read(@Nullable Long length, InputStream body) throws IOException {
        if (length == null) {
            return body.readNBytes(OBJECT_MAX_BYTES);
        }
        if (length > OBJECT_MAX_BYTES) {
            throw new IOException("it is larger than any object of an archive");
        }
        byte[] content = new byte[length.intValue()];
        try {
            ByteStreams.readFully(body, content);
            return content;
        } catch (IOException e) {
            // The SDK would not try again by itself.
            throw RetryableException.create("the connection ended in the middle of the object", e);
        }
    }

    @Override
    public void put(String key, ByteBuffer content) throws IOException {
        ByteBuffer bytes = content.duplicate();
        PutObjectRequest request = putRequest(key, bytes).build();
        run("write " + key, progress -> send(request, bytes, progress));
    }

    @Override
    public boolean create(String key, byte[] content) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(content);
        PutObjectRequest request = putRequest(key, bytes).ifNoneMatch("*").build();
        return call("write " + key, progress -> {
            Deadline conflicts = Deadline.in(CONFLICT_WAIT);
            while (true) {
                try {
                    send(request, bytes, progress);
                    return true;
                } catch (S3Exception e) {
                    if (e.statusCode() == PRECONDITION_FAILED) {
                        return false;
                    }
                    if (e.statusCode() == NOT_IMPLEMENTED) {
                        throw new ConditionRefusedException(e);
                    }
                    if (e.statusCode() != CONFLICT || conflicts.passed()) {
                        throw e;
                    }
                }
                // Another request for this key is under way, and may yet fail.
                Deadline.in(CONFLICT_PAUSE).parkUntil(() -> false);
            }
        });
    }

    private PutObjectRequest.Builder putRequest(String key, ByteBuffer content) {
        var md5 = DigestUtils.getMd5Digest();
        md5.update(content.duplicate());
        return PutObjectRequest.builder()
                .bucket(bucket)
                .key(root + key)
                .contentMD5(Base64.getEncoder().encodeToString(md5.digest()))
                .overrideConfiguration(one -> one.apiCallAttemptTimeout(S3Connections.ANSWER_TIMEOUT.plusSeconds(
                        content.remaining() / TimedCalls.SLOWEST_BYTES_PER_SECOND)));
    }

    private void send(PutObjectRequest request, ByteBuffer content, Progress progress) {
        int start = content.arrayOffset() + content.position();
        client.putObject(
                request,
                RequestBody.fromContentProvider(
                        () -> watched(new ByteArrayInputStream(content.array(), start, content.remaining()), progress),
                        content.remaining(),
                        "application/octet-stream"));
    }

    @Override
    public void delete(String key) throws IOException {
        run("delete " + key, progress -> {
            try {
                Boolean onlyHidden = client.deleteObject(
                                delete -> delete.bucket(bucket).key(root + key))
                        .deleteMarker();
                if (Boolean.TRUE.equals(onlyHidden) && !warnedOfVersions.getAndSet(true)) {
                    LOG.warn("The archive's bucket keeps versions, so deleted objects take space until a lifecycle rule"
                            + " expires noncurrent versions (docs/reference/stores.md).");
                }
            } catch (NoSuchKeyException gone) {
                // AWS answers 204 for a key that it does not have; some other stores answer 404.
            }
        });
    }

    @Override
    public void list(String prefix, Predicate<String> visitor) throws IOException {
        list(prefix, null, visitor);
    }

    @Override
    public void listAfter(String prefix, String afterKey, Predicate<String> visitor) throws IOException {
        list(prefix, root + afterKey, key -> key.compareTo(afterKey) <= 0 || visitor.test(key));
    }

    private void list(String prefix, @Nullable String startAfter, Predicate<String> visitor) throws IOException {
        run("list its objects", progress -> {
            for (ListObjectsV2Response page : client.listObjectsV2Paginator(
                    list -> list.bucket(bucket).prefix(root + prefix).startAfter(startAfter))) {
                progress.made();
                for (S3Object object : page.contents()) {
                    // Consoles create an object for each "folder".
                    if (!object.key().endsWith("/")
                            && !progress.visit(visitor, object.key().substring(root.length()))) {
                        return;
                    }
                }
            }
        });
    }

    @Override
    public int parallelism() {
        return PARALLELISM;
    }

    @Override
    public void close() {
        client.close();
    }

    private void run(String what, TimedCalls.Action action) throws IOException {
        boolean _ = call(what, action.asCall());
    }

    private <T> T call(String what, TimedCalls.Call<T> call) throws IOException {
        return calls.call(what, progress -> {
            try {
                return call.run(progress);
            } catch (SdkException | UncheckedIOException e) {
                throw S3Failures.failed(what, e);
            }
        });
    }
}
