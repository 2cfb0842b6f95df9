// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import com.google.common.base.Throwables;
import com.google.common.io.ByteStreams;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Base64;
import java.util.Objects;
import java.util.function.Predicate;
import javax.xml.stream.XMLStreamException;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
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
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration SILENCE_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration TRY_TIMEOUT = Duration.ofMinutes(10);
    private static final int TRIES = 4;
    private static final int PARALLELISM = 8;

    /** An upload that is slower than this counts as stuck. */
    private static final int SLOWEST_BYTES_PER_SECOND = 32 << 10;

    private static final int PRECONDITION_FAILED = 412;
    private static final int NOT_IMPLEMENTED = 501;

    private final S3Client client;
    private final String bucket;
    private final String root;

    private S3Store(S3Client client, ArchiveUrl.Bucket url) {
        this.client = client;
        this.bucket = url.name();
        this.root = url.prefix();
    }

    static ObjectStore open(ArchiveUrl.Bucket url) throws IOException {
        S3ClientBuilder builder = S3Client.builder()
                .httpClientBuilder(UrlConnectionHttpClient.builder()
                        .connectionTimeout(CONNECT_TIMEOUT)
                        .socketTimeout(SILENCE_TIMEOUT))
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
            return new S3Store(builder.build(), url);
        } catch (SdkException e) {
            throw failed("be opened", e);
        }
    }

    @Override
    public byte @Nullable [] get(String key) throws IOException {
        try {
            return client.getObject(
                    get -> get.bucket(bucket).key(root + key),
                    (response, body) -> read(response.contentLength(), body));
        } catch (NoSuchKeyException e) {
            return null;
        } catch (SdkException e) {
            throw failed("read " + key, e);
        }
    }

    /** An answer that ends early: a listing, or a 404, which then does not say whether the key or the whole bucket is missing. */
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
        try {
            send(PutObjectRequest.builder(), key, content);
        } catch (SdkException | UncheckedIOException e) {
            throw failed("write " + key, e);
        }
    }

    @Override
    public boolean create(String key, byte[] content) throws IOException {
        try {
            send(PutObjectRequest.builder().ifNoneMatch("*"), key, ByteBuffer.wrap(content));
            return true;
        } catch (SdkException | UncheckedIOException e) {
            int status = e instanceof S3Exception answer ? answer.statusCode() : 0;
            if (status == PRECONDITION_FAILED) {
                return false;
            }
            throw status == NOT_IMPLEMENTED ? new ConditionRefusedException(e) : failed("write " + key, e);
        }
    }

    private void send(PutObjectRequest.Builder request, String key, ByteBuffer content) {
        var md5 = DigestUtils.getMd5Digest();
        md5.update(content.duplicate());
        request.bucket(bucket)
                .key(root + key)
                .contentMD5(Base64.getEncoder().encodeToString(md5.digest()))
                .overrideConfiguration(one -> one.apiCallAttemptTimeout(
                        SILENCE_TIMEOUT.plusSeconds(content.remaining() / SLOWEST_BYTES_PER_SECOND)));
        client.putObject(
                request.build(),
                RequestBody.fromContentProvider(
                        () -> new ByteArrayInputStream(
                                content.array(), content.arrayOffset() + content.position(), content.remaining()),
                        content.remaining(),
                        "application/octet-stream"));
    }

    @Override
    public void delete(String key) throws IOException {
        try {
            client.deleteObject(delete -> delete.bucket(bucket).key(root + key));
        } catch (NoSuchKeyException gone) {
            // AWS answers 204 for a key that it does not have; some other stores answer 404.
        } catch (SdkException e) {
            throw failed("delete " + key, e);
        }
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
        try {
            for (ListObjectsV2Response page : client.listObjectsV2Paginator(
                    list -> list.bucket(bucket).prefix(root + prefix).startAfter(startAfter))) {
                for (S3Object object : page.contents()) {
                    // Consoles create an object for each "folder".
                    if (!object.key().endsWith("/")
                            && !visitor.test(object.key().substring(root.length()))) {
                        return;
                    }
                }
            }
        } catch (SdkException e) {
            throw failed("list its objects", e);
        }
    }

    @Override
    public int parallelism() {
        return PARALLELISM;
    }

    @Override
    public void close() {
        client.close();
    }

    private static IOException failed(String what, RuntimeException e) {
        String reason;
        if (e instanceof S3Exception answer && answer.awsErrorDetails() != null) {
            reason = "the store answered " + answer.statusCode() + " "
                    + Objects.toString(answer.awsErrorDetails().errorCode(), "");
        } else if (String.valueOf(e.getMessage()).startsWith("Unable to load credentials")) {
            reason =
                    "there are no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the machine a role";
        } else if (String.valueOf(e.getMessage()).startsWith("Unable to load region")) {
            reason = "its region is unknown; set AWS_REGION, or add ?region=… to the URL";
        } else {
            reason = String.valueOf(e.getMessage());
        }
        return new IOException("The archive cannot " + what + ": " + reason.strip(), e);
    }
}
