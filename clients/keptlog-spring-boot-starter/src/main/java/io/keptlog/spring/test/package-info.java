// SPDX-License-Identifier: Apache-2.0
/** A real server for the tests of an application. Needs spring-test. */
@NullMarked
package io.keptlog.spring.test;

import org.jspecify.annotations.NullMarked;
