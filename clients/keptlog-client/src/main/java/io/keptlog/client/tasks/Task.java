// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

/**
 * Marks a record as the arguments of a job. The record travels as a JSON object, so a worker in any language can run
 * it. The task's name is the record's {@code @JsonTypeName}, or else its simple name.
 *
 * <pre>{@code
 * @OnQueue("billing")
 * record Render(long order) implements Task<Invoice> {}
 * }</pre>
 *
 * @param <R> what the handler returns, or {@link Void} for nothing
 */
public interface Task<R> {}
