// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;

/** What a route does not read is refused if it asks for something else than what takes effect, and otherwise gets a warning. */
@ServerTest
class ExtrasOverHttpTest {
    private static final String WARNING = "Keptlog-Warning";

    @Autowired
    Client root;

    /** S is a stream, T a topic with two partitions and a message, U a user; ' stands for " and BATCH for a message to partition 0. */
    private Reply send(String request, String body, String header) {
        String topic = root.newTopic(2);
        root.produce(topic, 0, "a");
        String[] line = request.split(" ", -1);
        String path = switch (line[1].charAt(0)) {
            case 'S' -> topic.substring(0, topic.indexOf("/topics"));
            case 'T' -> topic;
            case 'U' -> "/users/" + root.newUser("null");
            default -> "/";
        };
        String[] extra = header.isEmpty() ? new String[] {"X-Other", "x"} : header.split(": ", -1);
        String json = body.equals("BATCH") ? Client.batch(0, "b") : body.replace('\'', '"');
        return root.send(line[0], path + line[1].substring(1), json, "Content-Type", Client.JSON, extra[0], extra[1]);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            POST S/topics | {'name':'n','Options':{'durability':'persisted'}} | `` | 'options'
            POST S/topics | {'name':'n','partition_count':3} | `` | 'partitions_count'
            POST S/topics | {'name':'n','messageExpiry':5000000} | `` | 'message_expiry'
            POST S/topics | {'name':'n','replicas':3} | `` | 'replication_factor'
            POST S/topics?partitions=3 | {'name':'n'} | `` | 'partitions_count'
            POST S/topics | {'name':'n'} | Keptlog-Durability: persisted | 'options'
            POST /streams | {'name':'n','durability':'persisted'} | `` | not of a stream
            PUT T | {'Options':{'message_expiry':'1h'}} | `` | 'options'
            POST /personal-access-tokens | {'name':'abc','expires_in':60} | `` | 'expiry'
            PUT U/permissions | {'permissions':{'global':{'read_stream':true}}} | `` | 'permissions.global.read_streams'
            PUT U/permissions | {'permissions':{'global':{},'streams':{'0':{'topics':{'1':{'pollMessages':true}}}}}} | `` | streams.0.topics.1.poll_messages'
            PUT U/permissions | {'global':{'read_streams':true}} | `` | 'permissions.global'
            POST /users | {'username':'abc','password':'abc','Status':'inactive'} | `` | 'status'
            POST T/messages | BATCH | Keptlog-Durabilty: persisted | Keptlog-Durability
            POST T/messages | BATCH | Keptlog-Partition: 1 | 'partitioning'
            POST T/messages | BATCH | Keptlog-Key: k | 'partitioning'
            POST T/messages?acks=none | BATCH | `` | 'ack'
            POST T/messages | {'partitioning':{'kind':'balanced','partition_id':1},'messages':[{'payload':'YQ=='},{'payload':'YQ=='}]} | `` | 'partitioning.partition_id'
            POST T/messages | {'partitioning':{'kind':'balanced'},'messages':[{'payload':'YQ=='},{'payload':'YQ==','key':'k'}]} | `` | 'messages[1].key'
            POST T/messages | {'partitioning':{'kind':'balanced'},'messages':[{'payload':'YQ=='},{'payload':'YQ==','headers':{'a':'b'}}]} | `` | 'user_headers'
            POST T/messages | {'order':7} | `` | /events
            POST T/messages | {'context':'web'} | `` | envelope
            POST T/messages | [{'order':7}] | `` | envelope
            GET T/messages?partition=1 | `` | `` | 'partition_id'
            GET T/messages?autoCommit=true | `` | `` | 'auto_commit'
            GET T/messages?limit=5 | `` | `` | 'count'
            GET T/messages?partition_id=0&partition_id=1 | `` | `` | more than once
            GET T/messages/deferred?wait=5s | `` | `` | 'wait_us'
            GET T/messages | `` | Keptlog-Partition: 1 | 'partition_id'
            PUT T/consumer-offsets | {'offset':0,'group':'g'} | `` | consumer_group
            PUT T/consumer-offsets | {'offset':0} | Keptlog-Durability: persisted | consumer_offset_durability
            DELETE T/purge?partition_id=1 | `` | `` | all messages of the topic
            DELETE T/purge?before=5 | `` | `` | all messages of the topic
            DELETE T | `` | Keptlog-Partition: 0 | all messages of the topic
            DELETE S/purge?topic=other | `` | `` | whole stream
            DELETE S?topic_id=77 | `` | `` | whole stream
            DELETE T/partitions?partitions_count=1&partition_id=0 | `` | `` | last partitions
            DELETE T/purge?dry_run=true | `` | `` | no dry run
            DELETE U?dryRun=All | `` | `` | no dry run
            POST S/topics | {'name':'n','validate_only':true} | `` | no dry run
            POST T/messages?dry_run=true | BATCH | `` | no dry run
            POST T/messages?key_from=/id | BATCH | `` | /events
            POST T/messages?id_from=X-Delivery | BATCH | `` | /events
            POST /streams | {'name':'n','write_quorum':2} | `` | 'options'
            PUT U/permissions | {'permissions':{'global':{'read_streams':true,'send_message':true}}} | `` | 'permissions.global.send_messages'
            POST S/topics | {'name':'n','retention_ms':60000} | `` | 'message_expiry'
            GET T/messages?cursor=abc | `` | `` | /events
            POST /recovery/1/resolve?deleteQuarantined=true | `` | `` | 'delete_quarantined'
            """)
    void anExtraThatAsksForSomethingElseIsRefusedWithTheRightSpelling(
            String request, String body, String header, String advice) {
        assertThat(send(request, body, header).refused(400).text("/reason")).contains(advice);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            POST S/topics | {'name':'n','description':'x'} | `` | 'description'
            POST S/topics | {'name':'n','partitions':3,'partitions_count':3} | `` | 'partitions'
            POST S/topics | {'name':'n','Options':{'durability':'Replicated'}} | `` | 'Options'
            POST S/topics | {'name':'n','segment_size':'1 MiB','options':{'segment_size':1048576}} | `` | 'segment_size'
            POST S/topics | {'name':'n','replication_factor':3} | `` | has 1 copy
            POST S/topics | {'name':'n','message_expiry':3600} | `` | short_expiry
            PUT T | {'name':'n','partitions_count':5} | `` | keeps 2
            PUT T | {'message_expiry':'500ms'} | `` | short_expiry
            PUT U/permissions | {'permissions':{'global':{'read_stream':false}}} | `` | 'permissions.global.read_stream'
            POST T/messages | {'partitioning':{'kind':'balanced'},'messages':[{'payload':'YQ=='},{'payload':'YQ==','id':5,'message_id':5}]} | `` | 'messages[1].message_id'
            DELETE T/purge?dry_run=false | `` | `` | 'dry_run'
            DELETE T/partitions?partitions_count=1&partition_id=1 | `` | `` | 'partition_id'
            POST /streams | {'name':'one-copy','write_quorum':1} | `` | 'write_quorum'
            PUT U/permissions | {'permissions':{'global':{'manage_streams':true,'read_stream':true}}} | `` | 'permissions.global.read_stream'
            PUT U/permissions | {'permissions':{'global':{'poll_messages':true},'streams':{'0':{'topics':{'1':{'pollMessages':true}}}}}} | `` | pollMessages'
            GET /stats?_=17 | `` | `` | '_'
            GET S | `` | Keptlog-Color: red | 'Keptlog-Color'
            POST T/messages?partition=0 | BATCH | `` | 'partition'
            POST T/messages?durability=persisted | BATCH | Keptlog-Durability: persisted | 'durability'
            GET T/messages?partition_id=0&partition=0 | `` | `` | 'partition'
            GET T/messages | `` | `` | only partition 0
            GET T/messages?partition_id=0&kind=timestamp&value=1798280000000 | `` | `` | milliseconds
            PUT T/consumer-offsets?partition_id=0 | {'offset':0} | `` | 'partition_id'
            """)
    void everyOtherExtraIsAcceptedWithAWarning(String request, String body, String header, String warning) {
        Reply reply = send(request, body, header);
        assertThat(reply.status()).as(reply.text()).isBetween(200, 204);
        assertThat(reply.header(WARNING)).contains(warning);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            POST S/topics | {'name':'n','replication_factor':1,'message_expiry':0} | ``
            PUT T | {'name':'n','replication_factor':null,'stream_id':1,'partitions_count':2} | ``
            POST T/messages | {'partitioning':{'kind':'balanced','size':2},'messages':[{'payload':'YQ=='},{'payload':'YQ==','size':9,'header':{'id':1},'key':'aw=='}]} | ``
            POST T/messages?ack=none | BATCH | ``
            GET T/messages/flush/0/fsync=true?partition_id=0&fsync=true | `` | ``
            GET T/messages?partition_id=0&kind=next&value=0&consistency=linearizable | `` | ``
            """)
    void whatKnownClientsSendGetsNoWarning(String request, String body, String header) {
        Reply reply = send(request, body, header);
        assertThat(reply.status()).as(reply.text()).isBetween(200, 204);
        assertThat(reply.header(WARNING)).isEmpty();
    }

    @Test
    void validJsonIsNotCalledInvalid() {
        String topic = root.newTopic(1);
        String deep = "[".repeat(40) + "]".repeat(40);
        for (String path : new String[] {topic + "/messages", topic + "/partitions"}) {
            for (String body : new String[] {
                "[1]",
                "42",
                "null",
                "\"a\"",
                deep,
                "{\"partitions_count\":" + "9".repeat(30) + "}",
                "{\"partitions_count\":" + "9".repeat(99) + "}",
                "{\"\\ud800\":1}",
                "{\"x\":" + deep + "}"
            }) {
                assertThat(root.send("POST", path, body, "Content-Type", Client.JSON)
                                .refused(400)
                                .text("/reason"))
                        .as(body)
                        .doesNotContain("valid JSON");
            }
        }
    }

    @Test
    void everyRouteReadsAcceptAlike() {
        String topic = root.newTopic(1);
        for (String path : new String[] {topic, topic + "/messages"}) {
            root.send("GET", path, "", "Accept", "image/png,".repeat(99) + "*/*;q=0.1")
                    .expect(200);
            root.send("GET", path, "", "Accept", "application/json;q=0").refused(406);
        }
        root.send("POST", "/streams", "{\"name\":\"unwanted\"}", "Content-Type", Client.JSON, "Accept", "*/*;q=0")
                .refused(406);
        root.get("/streams/unwanted").expect(404);
    }
}
