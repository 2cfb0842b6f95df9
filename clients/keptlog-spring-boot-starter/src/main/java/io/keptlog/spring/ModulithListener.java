// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.modulith.events.ApplicationModuleListener;
import org.springframework.modulith.events.EventExternalizationConfiguration;
import org.springframework.modulith.events.core.ConditionalEventListener;
import org.springframework.transaction.event.TransactionalApplicationListenerMethodAdapter;
import org.springframework.util.ClassUtils;

/** The listener for which Spring Modulith stores a publication of each {@code @Externalized} event. It passes them on after their commit. */
final class ModulithListener extends TransactionalApplicationListenerMethodAdapter implements ConditionalEventListener {
    /** Stored with each publication in the application's database, so it must never change. */
    static final String ID = "keptlog";

    private final EventExternalizationConfiguration configuration;
    private final ObjectProvider<ModulithExternalizer> externalizer;

    /** Never called. Modulith reads the annotation, also to apply {@code registry-trigger-annotation}. */
    interface Declaration {
        @ApplicationModuleListener(id = ID)
        void externalize(Object event);
    }

    ModulithListener(
            EventExternalizationConfiguration configuration, ObjectProvider<ModulithExternalizer> externalizer) {
        super(ID, Declaration.class, ClassUtils.getMethod(Declaration.class, "externalize", Object.class));
        this.configuration = configuration;
        this.externalizer = externalizer;
    }

    @Override
    public boolean supports(Object event) {
        return configuration.supports(event);
    }

    /** Spring's own listeners would send an event whose savepoint was rolled back, and ignore one outside a transaction. */
    @Override
    public void onApplicationEvent(ApplicationEvent event) {
        if (!supports(payloadOf(event))) {
            return;
        }
        if (AfterCommit.isInTransaction()) {
            ModulithExternalizer sender = externalizer.getObject();
            var _ = AfterCommit.run(sender.order(), slot -> sender.externalize(slot, payloadOf(event)));
        } else {
            processEvent(event);
        }
    }

    /** A resubmission that the application asks Modulith for begins here. */
    @Override
    public void processEvent(ApplicationEvent event) {
        ModulithExternalizer sender = externalizer.getObject();
        var _ = sender.order().withSlot(slot -> sender.externalize(slot, payloadOf(event)));
    }

    private static Object payloadOf(ApplicationEvent event) {
        return event instanceof PayloadApplicationEvent<?> wrapper ? wrapper.getPayload() : event;
    }
}
