// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model.server;

import io.keptlog.Keptlog;
import io.keptlog.config.FileStoreConfiguration;
import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.system.harness.Client;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.annotation.Annotation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.target.SimpleBeanTargetSource;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.DependencyDescriptor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.context.TypeExcludeFilter;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.AnnotatedBeanDefinitionReader;
import org.springframework.core.ResolvableType;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.io.ClassPathResource;
import org.springframework.core.type.classreading.MetadataReader;
import org.springframework.core.type.classreading.MetadataReaderFactory;
import org.springframework.mock.web.MockServletContext;
import org.springframework.web.context.support.GenericWebApplicationContext;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.config.annotation.InterceptorRegistry;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/**
 * The product's own Spring configuration, without Tomcat. It is read once, and Spring's beans are made once. A start makes only the product's beans
 * anew, which takes milliseconds.
 */
final class Application {
    /** These keep nothing about the store, and are made once if somebody needs them. */
    private static final Pattern STATELESS = Pattern.compile(
            ".*(OpenApiConfiguration|SwaggerUiInitializer|CertificateRenewal|LocalHostProbe|Pbkdf2Passwords).*");

    private final Beans beans = new Beans();
    private final Map<String, Object> settings = new HashMap<>();
    private final List<String> ofProcess = new ArrayList<>();
    private final Dispatcher dispatcher;

    private static final class Beans extends DefaultListableBeanFactory {
        private final Map<Object, String[]> names = new HashMap<>();
        /** The beans that a start neither makes nor gives to the lifecycle. */
        private Predicate<String> leftOut = name -> false;

        @Override
        public boolean isAutowireCandidate(String name, DependencyDescriptor descriptor) {
            return !leftOut.test(name) && super.isAutowireCandidate(name, descriptor);
        }

        /** Otherwise Spring's routes would keep the controllers of the first start. */
        @Override
        public boolean isSingleton(String name) {
            return !name.endsWith("Controller") && super.isSingleton(name);
        }

        @Override
        public String[] getBeanNamesForType(ResolvableType type, boolean all, boolean eager) {
            return remembered(List.of(type.toString(), all, eager), () -> super.getBeanNamesForType(type, all, eager));
        }

        @Override
        public String[] getBeanNamesForAnnotation(Class<? extends Annotation> type) {
            return remembered(type, () -> super.getBeanNamesForAnnotation(type));
        }

        /** Spring would search all definitions again at each start. */
        private String[] remembered(Object query, Supplier<String[]> search) {
            if (!isConfigurationFrozen()) {
                return search.get();
            }
            if (!names.containsKey(query)) {
                names.put(query, search.get());
            }
            return names.get(query);
        }

        @Override
        public void preInstantiateSingletons() {
            // Each start asks for the beans that it needs.
        }

        /** Without closing it, as a kill does. */
        void forget(String name) {
            removeSingleton(name);
        }
    }

    Application() {
        var context = new GenericWebApplicationContext(beans, new MockServletContext()) {
            @Override
            protected void finishRefresh() {
                // Nothing runs before the first start.
            }
        };
        var sources = context.getEnvironment().getPropertySources();
        sources.remove(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME);
        sources.remove(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME);
        sources.addFirst(new MapPropertySource("history", settings));
        sources.addLast(new MapPropertySource(
                "simulation",
                Map.of(
                        "keptlog.data-dir", Machine.DATA,
                        "keptlog.root-username", Client.USERNAME,
                        "keptlog.root-password", Client.PASSWORD,
                        "springdoc.api-docs.enabled", false,
                        "management.defaults.metrics.export.enabled", false)));
        try {
            new YamlPropertySourceLoader()
                    .load("product", new ClassPathResource("application.yaml"))
                    .forEach(sources::addLast);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        context.getEnvironment().setConversionService(new ApplicationConversionService());
        beans.setConversionService(context.getEnvironment().getConversionService());
        beans.registerSingleton("withoutTests", new WithoutTests());
        new AnnotatedBeanDefinitionReader(context).register(Keptlog.class, FileStoreConfiguration.class);
        define("meters", MeterRegistry.class, SimpleMeterRegistry::new);
        define("observations", ObservationRegistry.class, () -> ObservationRegistry.NOOP);
        define("anyPassword", PasswordHashing.class, AnyPassword::new);
        context.addBeanFactoryPostProcessor(
                factory -> define("requestInterceptors", WebMvcConfigurer.class, CurrentInterceptors::new));
        context.refresh();
        ofProcess.add("meters");
        Stream.of(beans.getBeanDefinitionNames()).filter(this::isOfProcess).forEach(ofProcess::add);

        dispatcher = new Dispatcher(context, ofProcess);
    }

    private <T> void define(String name, Class<T> type, Supplier<T> supplier) {
        var definition = new RootBeanDefinition(type, supplier);
        definition.setPrimary(true);
        definition.setSynthetic(true);
        beans.registerBeanDefinition(name, definition);
    }

    private boolean isOfProcess(String name) {
        BeanDefinition definition = beans.getBeanDefinition(name);
        if (definition.getFactoryBeanName() != null) {
            return isOfProcess(definition.getFactoryBeanName());
        }
        String type = String.valueOf(definition.getBeanClassName());
        return type.startsWith("io.keptlog.")
                && !type.equals(KeptlogProperties.class.getName())
                && !STATELESS.matcher(type).matches();
    }

    /** @param gauges whether they look at all groups every few seconds, which takes a fifth of the time of a history */
    Dispatcher start(Map<String, String> wanted, boolean gauges) {
        if (!settings.equals(wanted)) {
            settings.clear();
            settings.putAll(wanted);
            Stream.of(beans.getBeanNamesForType(KeptlogProperties.class)).forEach(beans::forget);
        }
        ofProcess.forEach(beans::forget);
        // The sampler only feeds the charts of the console.
        beans.leftOut = name -> name.equals("statsSampler") || (!gauges && name.endsWith("Gauges"));
        ofProcess.stream().filter(beans.leftOut.negate()).forEach(beans::getBean);
        // No post-processor has work with the product's beans, but they take long to find that out.
        ofProcess.forEach(name -> ((RootBeanDefinition) beans.getMergedBeanDefinition(name)).setSynthetic(true));

        all(SmartInitializingSingleton.class).forEach(SmartInitializingSingleton::afterSingletonsInstantiated);
        lifecycles().forEach(SmartLifecycle::start);
        dispatcher.findFilters();
        return dispatcher;
    }

    void stop() {
        lifecycles().reversed().forEach(SmartLifecycle::stop);
    }

    private List<SmartLifecycle> lifecycles() {
        return all(SmartLifecycle.class)
                .sorted(Comparator.comparingInt(SmartLifecycle::getPhase))
                .toList();
    }

    <T> Stream<T> all(Class<T> type) {
        return ofProcess.stream()
                .map(beans::getSingleton)
                .filter(type::isInstance)
                .map(type::cast);
    }

    /** Spring looks a controller up for each request, but would keep the interceptors of the first start. */
    private final class CurrentInterceptors implements WebMvcConfigurer {
        @Override
        public void addInterceptors(InterceptorRegistry registry) {
            for (String name : beans.getBeanNamesForType(HandlerInterceptor.class)) {
                var current = new SimpleBeanTargetSource();
                current.setTargetBeanName(name);
                current.setBeanFactory(beans);
                registry.addInterceptor(ProxyFactory.getProxy(HandlerInterceptor.class, current));
            }
        }
    }

    private static final class WithoutTests extends TypeExcludeFilter {
        @Override
        public boolean match(MetadataReader type, MetadataReaderFactory factory) {
            return type.getResource().getDescription().contains("test-classes");
        }
    }

    /** A real hash would take longer than a history. */
    private static final class AnyPassword implements PasswordHashing {
        @Override
        public String hash(String password) {
            return "any";
        }

        @Override
        public boolean matches(String password, String hash) {
            return true;
        }
    }
}
