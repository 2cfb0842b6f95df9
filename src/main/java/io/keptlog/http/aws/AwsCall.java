// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.aws;

import io.keptlog.access.SignatureCheck.Signer;
import io.keptlog.service.sqs.Account;
import io.keptlog.service.sqs.Invocation;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A request whose signature has been checked.
 *
 * @param action as the client has named it, such as {@code SendMessage}; empty if it has named none
 * @param form whether the client speaks the query protocol, and not JSON
 * @param isForDevelopment whether the server is that of {@code keptlog dev}
 */
public record AwsCall(
        AwsService service,
        String action,
        boolean form,
        boolean isForDevelopment,
        Signer signer,
        Account account,
        Parameters parameters,
        String bodySha256Hex,
        HttpServletRequest request,
        HttpServletResponse response) {
    public static final String JSON_TYPE = "application/x-amz-json-1.0";

    private static final int TRACE_MAX_CHARS = 1_000;

    AwsCall replyingWith(HttpServletResponse reply) {
        return new AwsCall(
                service, action, form, isForDevelopment, signer, account, parameters, bodySha256Hex, request, reply);
    }

    public Invocation invocation() {
        return InvocationHeaders.read(this);
    }

    /** Tracing libraries add this header by themselves, so one that is too long is no reason to refuse a message. */
    public @Nullable String traceHeader() {
        String trace = request.getHeader("X-Amzn-Trace-Id");
        return trace == null || trace.isEmpty() || trace.length() > TRACE_MAX_CHARS ? null : trace;
    }

    public void replyXml(Map<String, ?> result) throws IOException {
        XmlWriter.reply(response, service.namespace(), action, result);
    }
}
