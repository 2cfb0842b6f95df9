// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.calls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;

import io.keptlog.http.edge.MessageBody;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.springframework.mock.web.MockHttpServletResponse;

class AnswersTest {
    @Test
    void anAnswerThatIsNotWrittenYetCountsAgainstTheMemoryOfItsUser() {
        var heldBytes = new AtomicLong();
        MessageBody request = mock(MessageBody.class);
        doAnswer(charge -> heldBytes.addAndGet(charge.getArgument(0)))
                .when(request)
                .charge(anyLong());
        var answers = new Answers(
                request, new MockHttpServletResponse(), CallParser.parse("/a 0\n\n".getBytes(UTF_8)), Duration.ZERO);

        answers.add(new Answers.Part(0, 200, "", new byte[100_000], true, null));

        assertThat(heldBytes).hasValue(100_000);
    }
}
