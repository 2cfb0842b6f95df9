// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.function.UnaryOperator;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.convert.ConversionService;

/**
 * The parts of the application with which listeners read their events.
 *
 * @param resolver replaces <code>${…}</code> and <code>#{…}</code>
 */
record ListenerSupport(
        PayloadConverter converter, ConversionService conversions, UnaryOperator<String> resolver, BeanFactory beans) {}
