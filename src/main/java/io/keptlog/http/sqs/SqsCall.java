// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import com.google.common.base.CharMatcher;
import io.keptlog.access.SignatureCheck.Signer;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.aws.AwsCall;
import io.keptlog.http.aws.Parameters;
import io.keptlog.service.sqs.Account;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Map;

/** A request for a known action of SQS. */
record SqsCall(Action action, AwsCall aws) {
    private static final CharMatcher SLASH = CharMatcher.is('/');
    private static final String ELASTIC_MQ = "/queue";

    Signer signer() {
        return aws.signer();
    }

    Account account() {
        return aws.account();
    }

    Parameters parameters() {
        return aws.parameters();
    }

    HttpServletRequest request() {
        return aws.request();
    }

    HttpServletResponse response() {
        return aws.response();
    }

    /** With the origin by which the client has reached the server. */
    String queueUrl(String name) {
        return ServerUrl.of(request()) + "/" + account().id() + "/" + name;
    }

    /**
     * The name of the queue that the request is about. The host of its URL is ignored, and a name alone will do.
     *
     * @throws SqsException MISSING_PARAMETER, ACCESS_DENIED, QUEUE_DOES_NOT_EXIST
     */
    String queueName() {
        if (action == Action.CREATE_QUEUE || action == Action.GET_QUEUE_URL) {
            return parameters().requiredText("QueueName");
        }
        String path = SLASH.trimTrailingFrom(request().getRequestURI());
        boolean inPath = parameters().text("QueueUrl") == null && path.lastIndexOf('/') > 0;
        String url = inPath ? path : SLASH.trimTrailingFrom(parameters().requiredText("QueueUrl"));
        int slash = url.lastIndexOf('/');
        // ElasticMQ's URLs have the word "queue" where those of AWS have the account id.
        boolean isOfElasticMq = aws.isForDevelopment() && url.startsWith(ELASTIC_MQ, slash - ELASTIC_MQ.length());
        if (slash >= 0 && !isOfElasticMq) {
            String accountId = url.substring(url.lastIndexOf('/', slash - 1) + 1, slash);
            if (accountId.isEmpty() || !CharMatcher.inRange('0', '9').matchesAllOf(accountId)) {
                throw new SqsException(
                        SqsError.QUEUE_DOES_NOT_EXIST,
                        "The URL of a queue of this account is " + queueUrl("NAME") + ".");
            }
            account().requireSame(accountId);
        }
        return url.substring(slash + 1);
    }

    void reply(Map<String, ?> body) throws IOException {
        SqsReplies.write(response(), action, aws.form(), body);
    }
}
