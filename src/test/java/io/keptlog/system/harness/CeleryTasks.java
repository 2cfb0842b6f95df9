// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.UUID;

/** Messages in the form that Celery sends through SQS. */
public final class CeleryTasks {
    private CeleryTasks() {}

    /** Its only argument is the number. */
    public static String body(String task, int number) {
        return body(task, id(number), number);
    }

    public static String body(String task, String id, int number) {
        String json = """
                {"body": "W1tdXQ==", "content-type": "application/json",
                 "headers": {"task": "%s", "id": "%s", "argsrepr": "(%d,)", "kwargsrepr": "{'currency': 'EUR'}"}}""".formatted(task, id, number);
        return Base64.getEncoder().encodeToString(json.getBytes(UTF_8));
    }

    public static String id(int number) {
        return UUID.nameUUIDFromBytes(Integer.toString(number).getBytes(UTF_8)).toString();
    }
}
