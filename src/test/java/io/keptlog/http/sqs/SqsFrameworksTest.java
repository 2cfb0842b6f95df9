// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static io.keptlog.system.harness.SqsClient.refused;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.util.Base64;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.mock.web.MockHttpServletResponse;

/** The requests that real SDKs and frameworks send when something fails, and the replies that they can cope with. */
class SqsFrameworksTest extends SqsFixture {
    private static final int MIB = 1 << 20;

    private Reply send(String... headers) {
        return sqs.on("jobs", "SendMessage", "'MessageBody': 'same'", headers).expect(200);
    }

    @ParameterizedTest
    @CsvSource({
        "amz-sdk-invocation-id, amz-sdk-request, attempt=1, attempt=2; max=3",
        "amz-sdk-invocation-id, amz-sdk-request, ttl=20261229T000000Z; attempt=1; max=20, attempt=10; max=20",
        "aws-sdk-invocation-id, aws-sdk-retry, 0/0, 1/40"
    })
    void onlyALaterAttemptIsARepeat(String idHeader, String attemptHeader, String first, String later) {
        var ids = IntStream.range(0, 5)
                .parallel()
                .mapToObj(fork -> send(idHeader, "1", attemptHeader, first))
                .map(reply -> {
                    assertThat(reply.headers().allValues("Keptlog-Receipt"))
                            .singleElement()
                            .asString()
                            .doesNotContain("duplicate");
                    return reply.text("/MessageId");
                })
                .toList();
        assertThat(ids)
                .doesNotHaveDuplicates()
                .contains(send(idHeader, "1", attemptHeader, later).text("/MessageId"));
        assertThat(stored("jobs")).hasSize(5);
    }

    @Test
    void aForkWhoseFirstAttemptNeverArrivedLosesNothing() {
        for (String attempt : new String[] {"attempt=1", "attempt=2"}) {
            send("amz-sdk-invocation-id", "1", "amz-sdk-request", attempt, "User-Agent", "aws-sdk-cpp/1.11.400 ua/2.0");
        }
        assertThat(stored("jobs")).hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(ints = {8_192, 8_193, 12_000, MIB / 2 - 20})
    void largeAttributesComeBackWholeAlsoFromADeadLetterQueue(int bytes) {
        sqs.create("failing", redriveTo("jobs", "1")).expect(200);
        String trace = "x".repeat(bytes % 7) + "€😀".repeat(bytes / 7);
        var noise = new byte[bytes];
        new Random(bytes).nextBytes(noise);
        String dump = Base64.getEncoder().encodeToString(noise);
        String digest = sqs.on(
                        "failing",
                        "SendMessage",
                        "'MessageBody': 'job', 'MessageAttributes': {'trace': {'DataType': 'String', 'StringValue': '"
                                + trace + "'}, 'dump': {'DataType': 'Binary.core', 'BinaryValue': '" + dump + "'}}")
                .expect(200)
                .text("/MD5OfMessageAttributes");
        for (String queue : new String[] {"failing", "jobs"}) {
            sqs.receive(queue, "'VisibilityTimeout': 0, 'WaitTimeSeconds': 20")
                    .has("/Messages/0/MD5OfMessageAttributes", digest)
                    .has("/Messages/0/MessageAttributes/trace/StringValue", trace)
                    .has("/Messages/0/MessageAttributes/dump/BinaryValue", dump);
            sqs.receive("failing", "");
            assertThat(stored(queue)).containsExactly("job");
        }
    }

    @Test
    void aUserWithUnreadRepliesGetsLargeAttributesOnlyAfterReadingThose(@Autowired RequestBudget budget) {
        String name = root.newUser("{'global': {'poll_messages': true, 'send_messages': true}}");
        SqsClient slow = SqsClient.of(server(), root.login(name, "a word"), stream);
        String members = "'MessageBody': '%s', 'MessageAttributes': {'a': {'DataType': 'String', 'StringValue': '%s'}}";
        String large = "x".repeat(100_000);

        try (ReplyMemory unread = budget.replies()
                .forRequestOf(root.get("/users/" + name).at("/id").asInt())) {
            unread.holdAnyway(Long.MAX_VALUE);
            slow.on("jobs", "SendMessage", members.formatted(large, "small")).expect(200);
            slow.receive("jobs", "'VisibilityTimeout': 3600").has("/Messages/0/Body", large);
            slow.on("jobs", "SendMessage", members.formatted("small", large)).expect(200);
            slow.on("jobs", "ReceiveMessage", "'MessageAttributeNames': ['All']")
                    .expect(503);
        }

        slow.receive("jobs", "'WaitTimeSeconds': 20")
                .has("/Messages/0/MessageAttributes/a/StringValue", large)
                .has("/Messages/0/Attributes/ApproximateReceiveCount", "1");
    }

    @ParameterizedTest
    @ValueSource(ints = {MIB, 3 * MIB, 7 * MIB})
    void aRefusalFarPastTheLimitStillNamesIt(int bytes) {
        Reply reply = sqs.on(
                "jobs",
                "SendMessage",
                "'MessageBody': 'job', 'MessageAttributes': {'a': {'DataType': 'String', 'StringValue': '"
                        + "x".repeat(bytes) + "'}}");
        assertThat(refused(reply, 400, INVALID)).contains(Integer.toString(MIB));
    }

    @Test
    void aBatchOfThousandsIsToldThatTenAreAllowed() {
        String entry = "{'Id': 'a', 'ReceiptHandle': 'b'}";
        assertThat(sqs.on("jobs", "DeleteMessageBatch", "'Entries': [" + (entry + ",").repeat(2_000) + entry + "]")
                        .expect(400)
                        .text("/message"))
                .contains("10 entries");
    }

    @ParameterizedTest
    @CsvSource({"iam, 400, does not offer IAM", "<b>, 403, SignatureDoesNotMatch"})
    void aCallForAnotherServiceIsToldSo(String service, int status, String told) {
        Reply reply = root.send(
                "POST",
                "/",
                "Action=Publish",
                "Content-Type",
                "application/x-www-form-urlencoded",
                "Authorization",
                "AWS4-HMAC-SHA256 Credential=KEY/20261229/eu-west-1/" + service
                        + "/aws4_request, SignedHeaders=host, Signature=0");
        assertThat(reply.expect(status).text()).contains(told);
    }

    @ParameterizedTest
    @CsvSource({
        "SEND_MESSAGE, NO_SPACE, 503",
        "SEND_MESSAGE, NOT_PRIMARY, 503",
        "DELETE_MESSAGE, NOT_PRIMARY, 503",
        "RECEIVE_MESSAGE, NOT_PRIMARY, 200",
        "RECEIVE_MESSAGE, PARTITION_DAMAGED, 500"
    })
    void aPassingErrorHasAStatusThatClientsSurvive(Action action, ErrorCode code, int status) throws IOException {
        var response = new MockHttpServletResponse();
        SqsReplies.refuse(response, action, false, new KeptlogException(code, "the cause"));
        assertThat(response.getStatus()).isEqualTo(status);
        assertThat(response.getContentAsString()).contains(status == 200 ? "{}" : "the cause");
    }
}
