// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.compatibility.Answers.Exchange;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.SqsClient;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/**
 * Writes at least one of everything that a server keeps, over HTTP, and knows what to ask afterwards to see all of it again. May be called several
 * times with different names; each call makes every kind of change of the catalog.
 */
final class SampleData {
    private static final String NEVER = "18446744073709551615";
    private static final String[] EVERY_OPTION =
            ("compression_algorithm=gzip,message_expiry=36500 days,max_topic_size=2 GiB,segment_size=1 MiB,"
                            + "durability=persisted,consumer_offset_durability=persisted,messages_required_to_save=7,"
                            + "size_of_messages_required_to_save=65536,preallocate_segments=true")
                    .split("[=,]");
    private static final List<String> HEADERS = List.of(
            header("string", "unit", "C".getBytes(StandardCharsets.UTF_8)),
            header("raw", "raw", new byte[] {0, -1, 10, 13}),
            header("bool", "bool", new byte[] {1}),
            header("int64", "int64", new byte[] {-2, -1, -1, -1, -1, -1, -1, -1}),
            header("uint128", "uint128", new byte[16]),
            header("float64", "float64", new byte[] {0, 0, 0, 0, 0, 0, -16, 63}));

    private final boolean cluster;
    private Client client;

    /** Requests whose answers depend on what was written, to be asked after the next start. */
    private final List<Question> questions = new ArrayList<>();

    /** Requests that store something with the current time, which no other answer may show. */
    private final List<Question> lastQuestions = new ArrayList<>();

    private record Question(String method, String path, Map<String, String> headers, String body, int events) {}

    /** @param cluster whether the options of streams can be set, and sealed segments cannot be deleted on request */
    SampleData(boolean cluster) {
        this.cluster = cluster;
    }

    void write(ServerProcess server, String name) {
        client = server.client();
        String first = "/streams/" + streams(name);
        // A later rotation would end the sessions of the first call.
        if (name.equals("first") && client.get("/signing-key/rotate").status() != 404) {
            replacedSecrets(server, first);
        }
        topics(first, name);
        groupsAndOffsets(first + "/topics/all-options");
        groupsAndOffsets(first + "/topics/defaults");
        messages(first + "/topics/all-options");
        messages(first + "/topics/defaults");
        users(name);
        if (client.get(first + "/topics/defaults/events").status() != 404) {
            new SampleEvents(this, first).write();
        }
        if (client.get(first + "/topics/defaults/inboxes").status() != 404) {
            new SampleJobs(this, first).write();
        }
        if (client.get("/access-keys").status() != 404) {
            new SampleQueues(this, "http://127.0.0.1:" + server.port(), client, first).write();
        }
        if (client.get("/definitions").status() != 404) {
            call("POST", "/streams", "{'name':'%s-letters','options':%s}".formatted(name, streamOptions()));
            new SampleDeadLetters(this, "http://127.0.0.1:" + server.port(), client, first + "-letters").write();
        }
        if (client.get(first + "/topics/defaults/schedules").status() != 404) {
            call("POST", "/streams", "{'name':'%s-jobs','options':%s}".formatted(name, streamOptions()));
            new SampleFinishedJobs(this, "http://127.0.0.1:" + server.port(), client, first + "-jobs").write();
            new SampleSchedules(this, name + "-jobs").write();
        }
        if (client.get("/schedules").status() != 404) {
            new SampleResults(this, first + "-jobs").write();
        }
        String cancelWaiting = first + "/topics/defaults/consumer-groups/accounts/jobs/cancel-waiting";
        if (client.get(cancelWaiting).status() != 404) {
            new SampleJobOptions(this, name + "-jobs").write();
            call("POST", "/streams", "{'name':'%s-tasks','options':%s}".formatted(name, streamOptions()));
            new SampleTasks(this, name + "-tasks").write();
        }
        if (client.get(first + "/sns-topics").status() != 404) {
            call("POST", "/streams", "{'name':'%s-sns','options':%s}".formatted(name, streamOptions()));
            new SampleSns(this, "http://127.0.0.1:" + server.port(), client, first + "-sns").write();
            try (var issuer = SampleIdentities.startIssuer()) {
                SampleIdentities.write(this, client, issuer, name, first + "-sns");
            }
        }
    }

    /** A rotation ends a session but no access key, and a file cannot bring a revoked password back. */
    private void replacedSecrets(ServerProcess server, String stream) {
        askAs("Bearer " + client.session(Client.USERNAME, Client.PASSWORD));
        SqsClient sqs = SqsClient.of("http://127.0.0.1:" + server.port(), client, stream);
        ask(Answers.Exchange.SQS, "ListQueues", "{}", Map.of("key", sqs.keyId(), "secret", sqs.secret()));
        String file = "{'text':'users: {revoked: {password: \\'${OLD}\\'}}','variables':{'OLD':'revoked-password'}}";
        call("POST", "/definitions", file);
        call("DELETE", "/users/revoked", "");
        ask("POST", "/definitions", file, Map.of("Content-Type", "application/json"));
        askAs(Client.basic("revoked", "revoked-password"));
        call("POST", "/signing-key/rotate", "");
    }

    /** A reader who has seen this message, which a recovery has cut, is told so: the log remembers which start has written what. */
    void askAfterCut(String topic, long offset, long epoch) {
        Map<String, String> headers = Map.of(
                "Authorization", Client.basic(Client.USERNAME, Client.PASSWORD), "Last-Event-ID", offset + "@" + epoch);
        questions.add(new Question("GET", topic + "/messages?partition_id=0&ids=epoch", headers, "", 2));
    }

    /** One more message in the topic "epochs", to be called in each start of the server. */
    void writeAgain(Client server, String stream) {
        client = server;
        produce("/streams/" + stream + "/topics/epochs", "again");
    }

    // --- the catalog ---

    private String streamOptions() {
        return cluster
                ? "{'ensemble_size':'2','write_quorum':'2','ack_quorum':'1','guarantee_write_quorum':'true'}"
                : "{}";
    }

    private String streams(String name) {
        call("POST", "/streams", "{'name':'%s','options':%s}".formatted(name, streamOptions()));
        call("POST", "/streams", "{'name':'%s before'}".formatted(name));
        call("PUT", "/streams/" + Client.encoded(name + " before"), "{'name':'%s/Straße ☃'}".formatted(name));
        call("POST", "/streams", "{'name':'%s deleted'}".formatted(name));
        call("POST", "/streams/" + Client.encoded(name + " deleted") + "/topics", Client.topicJson("gone", 1));
        call("DELETE", "/streams/" + Client.encoded(name + " deleted"), "");
        return name;
    }

    private void topics(String stream, String name) {
        String topics = stream + "/topics";
        call("POST", topics, Client.topicJson("all-options", 2, EVERY_OPTION));
        call("POST", topics, Client.topicJson("defaults", 2));
        for (String plain : List.of("epochs", "purged", "deleted", "before")) {
            call("POST", topics, Client.topicJson(plain, 1));
        }
        call("PUT", topics + "/before", "{'name':'after','options':{'message_expiry':'30000 days'}}");
        call("POST", topics + "/after/partitions", "{'partitions_count':2}");
        call("DELETE", topics + "/after/partitions?partitions_count=1", "");
        for (String doomed : List.of("purged", "deleted")) {
            produce(topics + "/" + doomed, "before");
            call("PUT", topics + "/" + doomed + "/consumer-offsets", "{'consumer_id':'billing','offset':0}");
        }
        call("DELETE", topics + "/purged/purge", "");
        produce(topics + "/purged", "after");
        call("DELETE", topics + "/deleted", "");
        segments(topics, name);
        writeAgain(client, name);
    }

    /** Some megabytes that are small when compressed: a few large messages in segments of 1 MiB. */
    private void segments(String topics, String name) {
        call("POST", topics, Client.topicJson("segments", 1, "segment_size", "1 MiB"));
        for (int i = 0; i < 6; i++) {
            String line = (name + " " + i + " ").repeat(50_000).substring(0, 300_000);
            lines(topics + "/segments", line + "\n" + line + "\n", Map.of());
        }
        if (!cluster) {
            call("DELETE", topics + "/segments/partitions/0?segments_count=1", "");
        }
    }

    private void groupsAndOffsets(String topic) {
        for (String group : List.of("accounts", "deleted", "statistics")) {
            call("POST", topic + "/consumer-groups", "{'name':'" + group + "'}");
        }
        call("DELETE", topic + "/consumer-groups/deleted", "");
        for (int i = 0; i < 4; i++) {
            produce(topic, "for offsets " + i);
        }
        for (String offset : List.of(
                "'consumer_id':'billing','offset':1",
                "'consumer_id':7,'offset':2",
                "'consumer_id':'deleted','offset':2",
                "'consumer_id':'accounts','consumer_kind':'consumer_group','offset':3")) {
            call("PUT", topic + "/consumer-offsets", "{'partition_id':0," + offset + "}");
        }
        call("DELETE", topic + "/consumer-offsets/deleted?partition_id=0", "");
        for (String consumer :
                List.of("billing", "7", "deleted", "nobody", "accounts&consumer_kind=consumer_group", "accounts")) {
            ask("GET", topic + "/consumer-offsets?partition_id=0&consumer_id=" + consumer, "", Map.of());
        }
        ask("GET", topic + "/messages?partition_id=0&consumer_id=billing&kind=next&count=1", "", Map.of());
    }

    // --- messages ---

    private void messages(String topic) {
        var everyByte = new byte[256];
        IntStream.range(0, everyByte.length).forEach(i -> everyByte[i] = (byte) i);
        call(
                "POST",
                topic + "/messages",
                """
                {"partitioning":{"kind":"partition_id","value":"AQAAAA=="},"messages":[
                {"id":1,"payload":"%s","user_headers":[%s]},
                {"id":"340282366920938463463374607431768211455","payload":"AA==","user_headers":[]},
                {"payload":"Cg==","user_headers":null}]}"""
                        .formatted(base64(everyByte), String.join(",", HEADERS)));
        call(
                "POST",
                topic + "/messages",
                """
                {"partitioning":{"kind":"messages_key","value":"c2Vuc29yLTc="},"messages":[{"id":2,"payload":"a2V5"}]}""");
        lines(topic, "one\n\ntwo\r\n", Map.of());
        for (int producer = 1; producer <= 2; producer++) {
            for (int sequence = 0; sequence < 6; sequence += 2) {
                retried(topic, producer, 3, sequence).expect(201);
            }
        }
        // The last is stored already; so are the ones before it; an older epoch and a gap are refused.
        ask("POST", topic + "/messages", "a4\nb4\n", producer(2, 3, 4));
        ask("POST", topic + "/messages", "a2\nb2\n", producer(1, 3, 2));
        ask("POST", topic + "/messages", "a\n", producer(1, 2, 6));
        ask("POST", topic + "/messages", "a\n", producer(1, 3, 9));
    }

    private Reply retried(String topic, int producer, int epoch, int sequence) {
        return lines(topic, "a%d\nb%d\n".formatted(sequence, sequence), producer(producer, epoch, sequence));
    }

    private static Map<String, String> producer(int id, int epoch, int sequence) {
        return Map.of(
                "Keptlog-Partition", "0",
                "Keptlog-Producer-Id", Integer.toString(id),
                "Keptlog-Producer-Epoch", Integer.toString(epoch),
                "Keptlog-Producer-Sequence", Integer.toString(sequence),
                "Content-Type", Client.NDJSON);
    }

    private Reply lines(String topic, String lines, Map<String, String> headers) {
        var all = new LinkedHashMap<>(Map.of("Keptlog-Partition", "0", "Content-Type", Client.NDJSON));
        all.putAll(headers);
        return send("POST", topic + "/messages", lines, all).expect(201);
    }

    private void produce(String topic, String text) {
        client.produce(topic, 0, text);
    }

    private static String header(String kind, String key, byte[] value) {
        return "{'key':{'kind':'string','value':'%s'},'value':{'kind':'%s','value':'%s'}}"
                .formatted(Client.base64(key), kind, base64(value));
    }

    // --- users ---

    private void users(String name) {
        // Each permission is given to another set of users, streams or topics, so that two that are mixed up are
        // noticed.
        for (int bit = 0; bit < 4; bit++) {
            user(name + "-" + bit, "{'global':%s,'streams':null}".formatted(flags(bit, true, GLOBAL)));
        }
        String ofStreams = flagsById(STREAM, ",'topics':" + flagsById(TOPIC, ""));
        user(name + "-scoped", "null");
        call(
                "PUT",
                "/users/" + name + "-scoped/permissions",
                "{'permissions':{'global':%s,'streams':%s}}".formatted(flags(0, false, GLOBAL), ofStreams));
        user(name + "-deleted", "null");
        call("DELETE", "/users/" + name + "-deleted", "");
        call("PUT", "/users/" + name + "-3", "{'username':'%s-sleeping','status':'inactive'}".formatted(name));
        askAs(Client.basic(name + "-sleeping", "password-1"));
        sessions(name + "-scoped");
        tokens(name);
    }

    private static final List<String> GLOBAL = List.of(
            "manage_servers",
            "read_servers",
            "manage_users",
            "read_users",
            "manage_streams",
            "read_streams",
            "manage_topics",
            "read_topics",
            "poll_messages",
            "send_messages");
    private static final List<String> STREAM =
            List.of("manage_stream", "read_stream", "manage_topics", "read_topics", "poll_messages", "send_messages");
    private static final List<String> TOPIC = List.of("manage_topic", "read_topic", "poll_messages", "send_messages");

    private static String flagsById(List<String> names, String more) {
        return IntStream.range(0, 3)
                .mapToObj(bit -> {
                    String flags = flags(bit, true, names);
                    return "'" + bit + "':" + flags.substring(0, flags.length() - 1) + more + "}";
                })
                .collect(Collectors.joining(",", "{", "}"));
    }

    /** Those whose number, counted from 1, has this bit. */
    private static String flags(int bit, boolean given, List<String> names) {
        return IntStream.range(0, names.size())
                .mapToObj(i -> "'" + names.get(i) + "':" + (given && (i + 1 >> bit & 1) == 1))
                .collect(Collectors.joining(",", "{", "}"));
    }

    static String everyGlobalPermission() {
        return GLOBAL.stream().map(name -> "'" + name + "':true").collect(Collectors.joining(",", "{", "}"));
    }

    /** Creates a user with the password {@code password-1}. */
    void user(String name, String permissions) {
        call(
                "POST",
                "/users",
                "{'username':'%s','password':'password-1','status':'active','permissions':%s}"
                        .formatted(name, permissions));
    }

    /** Of four sessions one is logged out, one ends with the change of password, one makes it and goes on, one begins after it. */
    private void sessions(String user) {
        String loggedOut = "Bearer " + client.session(user, "password-1");
        String ended = "Bearer " + client.session(user, "password-1");
        String changes = "Bearer " + client.session(user, "password-1");
        send("DELETE", "/users/logout", "", Map.of("Authorization", loggedOut)).expect(204);
        send(
                        "PUT",
                        "/users/" + user + "/password",
                        "{'current_password':'password-1','new_password':'password-2'}",
                        Map.of("Authorization", changes, "Content-Type", "application/json"))
                .expect(204);
        for (String session : List.of(loggedOut, ended, changes, "Bearer " + client.session(user, "password-2"))) {
            askAs(session);
        }
        askAs(Client.basic(user, "password-1"));
        askAs(Client.basic(user, "password-2"));
    }

    private void tokens(String name) {
        for (String[] token : new String[][] {{"never", NEVER}, {"brief", "50000"}, {"deleted", NEVER}}) {
            String text = call(
                            "POST",
                            "/personal-access-tokens",
                            "{'name':'%s-%s','expiry':%s}".formatted(name, token[0], token[1]))
                    .path("token")
                    .asString();
            askAs("Bearer " + text);
            ask(
                    "POST",
                    "/personal-access-tokens/login",
                    "{'token':'" + text + "'}",
                    Map.of("Content-Type", "application/json"));
        }
        call("DELETE", "/personal-access-tokens/" + name + "-deleted", "");
    }

    private void askAs(String authorization) {
        ask("GET", "/users/me", "", Map.of("Authorization", authorization));
    }

    // --- asking ---

    /** Everything that can be seen of what was written, and at last one more message for each partition. */
    List<Exchange> answers(URI address, Client server) {
        client = server;
        var answers = new ArrayList<Exchange>();
        for (Question question : questions) {
            answers.add(Exchange.ask(
                    address, server, question.method, question.path, question.headers, question.body, question.events));
        }
        var seen = new Seen(address, server, answers);
        seen.get("/recovery");
        seen.get("/personal-access-tokens");
        for (JsonNode user : seen.get("/users")) {
            seen.get("/users/" + user.get("id"));
        }
        var topics = new ArrayList<String>();
        for (JsonNode stream : seen.get("/streams")) {
            String path = "/streams/" + stream.get("id");
            seen.get(path);
            for (JsonNode topic : seen.get(path + "/topics")) {
                topics.add(path + "/topics/" + topic.get("id"));
            }
        }
        for (String topic : topics) {
            seen.topic(topic);
        }
        for (Question question : lastQuestions) {
            seen.ask(question.method, question.path, question.headers, question.body, question.events);
        }
        // Changes nothing, but the catalog of a cluster is written anew.
        String same = "{\"name\":%s}".formatted(seen.get("/streams/0").get("name"));
        seen.ask("PUT", "/streams/0", Map.of("Content-Type", "application/json"), same, 0);
        return answers;
    }

    private record Seen(URI address, Client server, List<Exchange> answers) {
        JsonNode get(String path) {
            return ask("GET", path, Map.of(), "", 0).answer();
        }

        Exchange ask(String method, String path, Map<String, String> headers, String body, int events) {
            Exchange answer = Exchange.ask(address, server, method, path, headers, body, events);
            answers.add(answer);
            return answer;
        }

        void topic(String topic) {
            JsonNode described = get(topic);
            for (JsonNode group : get(topic + "/consumer-groups")) {
                get(topic + "/consumer-groups/" + group.get("id"));
            }
            for (JsonNode partition : described.get("partitions")) {
                String messages = topic + "/messages?partition_id=" + partition.get("id");
                if (!described.get("name").asString().equals("segments")) {
                    get(messages + "&kind=first&count=100");
                    get(messages + "&kind=last&count=2");
                }
                raw(messages);
                ask(
                        "POST",
                        topic + "/messages",
                        Map.of("Keptlog-Partition", partition.get("id").toString(), "Content-Type", Client.BYTES),
                        "after the upgrade",
                        0);
            }
        }

        private void raw(String messages) {
            long next = 0;
            while (true) {
                JsonNode answer = ask(
                                "GET",
                                messages + "&kind=offset&count=10000&value=" + next,
                                Map.of("Accept", Client.BYTES),
                                "",
                                0)
                        .answer();
                long reached = answer.path("keptlog-next-offset").asLong(next);
                if (reached <= next) {
                    return;
                }
                next = reached;
            }
        }
    }

    void ask(String method, String path, String body, Map<String, String> headers) {
        questions.add(new Question(method, path, headers, Client.json(body), 0));
    }

    void askLast(String method, String path, String body, Map<String, String> headers) {
        lastQuestions.add(new Question(method, path, headers, body, 0));
    }

    // --- plain HTTP ---

    /** Claims a job, and returns the claim's path. */
    String claim(String group) {
        return group + "/claims/"
                + call("POST", group + "/claims?wait=30s", "").path("claim_id").asString();
    }

    JsonNode call(String method, String path, String json) {
        Reply reply = send(method, path, json, Map.of("Content-Type", "application/json"));
        if (reply.status() >= 300) {
            throw new AssertionError(method + " " + path + " " + json + ": " + reply);
        }
        return reply.body().length == 0 ? tools.jackson.databind.node.MissingNode.getInstance() : reply.json();
    }

    Reply send(String method, String path, String body, Map<String, String> headers) {
        var lines = new ArrayList<String>();
        headers.forEach((name, value) -> lines.addAll(List.of(name, value)));
        return client.send(method, path, Client.json(body), lines.toArray(String[]::new));
    }

    private static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }
}
