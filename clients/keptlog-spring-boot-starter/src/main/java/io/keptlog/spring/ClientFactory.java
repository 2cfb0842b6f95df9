// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Producer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.ssl.pem.PemContent;
import org.springframework.boot.ssl.pem.PemSslStore;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.core.env.Environment;
import org.springframework.util.Assert;
import org.springframework.util.unit.DataSize;

/** Makes the client and its producers from their properties. The variables mean the same as for the command line. */
final class ClientFactory {
    private ClientFactory() {}

    static KeptlogClient create(
            KeptlogClientProperties properties, Environment environment, ObjectProvider<SslBundles> bundles) {
        KeptlogClient.Builder client = KeptlogClient.builder()
                .requestTimeout(properties.requestTimeout())
                .retryTimeout(properties.retryTimeout());
        value(String.join(",", properties.url())).ifPresent(client::urls);
        value(properties.ssl().bundle())
                .map(name -> ofBundle(bundles.getObject().getBundle(name), properties))
                .or(() -> value(properties.caFile()).map(ClientFactory::trusting))
                .ifPresent(client::sslContext);

        Optional<String> token = value(properties.token());
        if (token.isPresent()) {
            return client.token(token.get()).build();
        }
        String username = value(properties.username())
                .or(() -> value(environment.getProperty("KEPTLOG_ROOT_USERNAME")))
                .orElse("iggy");
        String password = value(properties.password())
                .or(() -> value(environment.getProperty("KEPTLOG_ROOT_PASSWORD")))
                .orElseThrow(
                        () -> new IllegalStateException(
                                "Keptlog needs a password or a token. Set keptlog.client.password or keptlog.client.token"
                                        + " (KEPTLOG_CLIENT_PASSWORD, KEPTLOG_CLIENT_TOKEN). A test can start its own server with @EmbeddedKeptlog."));
        return client.password(username, password).build();
    }

    static Producer.Builder newProducer(KeptlogClient client, KeptlogClientProperties.Producer settings) {
        return client.newProducer()
                .bufferBytes(bytes(settings.bufferSize(), "buffer-size"))
                .batchBytes(bytes(settings.batchSize(), "batch-size"))
                .maxBlock(settings.maxBlock())
                .deliveryTimeout(settings.deliveryTimeout())
                .durability(settings.durability());
    }

    private static int bytes(DataSize size, String name) {
        Assert.state(
                size.toBytes() > 0 && size.toBytes() <= Integer.MAX_VALUE,
                "keptlog.client.producer." + name + " must be positive and below 2GB.");
        return (int) size.toBytes();
    }

    /** A value that comes from a file often has a byte order mark or a line end. An empty one is not set. */
    private static Optional<String> value(@Nullable String text) {
        return Optional.ofNullable(text)
                .map(set -> set.replaceAll("^\uFEFF|[\r\n]+$", ""))
                .filter(set -> !set.isEmpty());
    }

    private static SSLContext ofBundle(SslBundle bundle, KeptlogClientProperties properties) {
        Assert.state(
                !properties.url().isEmpty()
                        && properties.url().stream()
                                .allMatch(url ->
                                        url.strip().toLowerCase(Locale.ROOT).startsWith("https:")),
                "keptlog.client.ssl.bundle is set, so every keptlog.client.url must begin with https.");
        Assert.state(
                !bundle.getOptions().isSpecified(),
                "The bundle of keptlog.client.ssl.bundle must not set ciphers or protocols, because the client uses those of the Java runtime.");
        return bundle.createSslContext();
    }

    private static SSLContext trusting(String file) {
        try {
            PemSslStore trusted = PemSslStore.of(PemContent.load(Path.of(file)).getCertificates(), null);
            return SslBundle.of(new PemSslStoreBundle(null, trusted)).createSslContext();
        } catch (IOException | IllegalStateException e) {
            throw new IllegalStateException(
                    "keptlog.client.ca-file must be a PEM file with certificates, but " + file
                            + " cannot be read as one.",
                    e);
        }
    }
}
