// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.springframework.boot.ssl.SslBundle;

/** The context of a bundle that can be replaced. It stays the same until then, so that connections can resume its sessions. Thread-safe. */
final class BundleContext implements Supplier<SSLContext> {
    private final Supplier<SslBundle> bundles;
    private SslBundle bundle;
    private SSLContext context;

    BundleContext(Supplier<SslBundle> bundles) {
        this.bundles = bundles;
        bundle = bundles.get();
        context = bundle.createSslContext();
    }

    @Override
    public synchronized SSLContext get() {
        SslBundle latest = bundles.get();
        if (!latest.equals(bundle)) {
            context = latest.createSslContext();
            bundle = latest;
        }
        return context;
    }
}
