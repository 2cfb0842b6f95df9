# SPDX-License-Identifier: Apache-2.0
# The parts of the API document that do not come from annotations: its head, the errors, and produce and poll, whose bodies are read and written
# without Spring, and the secret URLs. OpenApiConfiguration adds the rest, and the headers of replies from ReplyHeader.
# The complete document is openapi.yaml in the root of the repository.
openapi: 3.1.0
info:
  title: Keptlog
  version: "1"
  description: >-
    Keptlog is a job queue and event log over HTTP. Every receipt says which failures the write survives. Readers go through a topic in order,
    and the workers of a group share its messages as jobs, with leases, retries and dead letters. The API includes Apache Iggy's HTTP API.
    Clients of Amazon SQS and SNS use the same port, with their own protocols, which this page does not list.
    To try the examples, log in with "Authorize", and create the stream and the topic. Then send a message, poll it, and store the consumer's offset.
    The next poll continues after that offset. To run the message as a job, create a consumer group and claim it.
    If a request has a member, query parameter or Keptlog-* header that its path does not read, the reply has a Keptlog-Warning header.
    If that extra plainly asks for something other than what would take effect, the reply is a 400 instead.
    This page rounds numbers above 2^53 in responses, such as message IDs; curl and the console show all digits.
  license: {name: Apache-2.0, url: https://www.apache.org/licenses/LICENSE-2.0}
# Relative to /v3/api-docs, so that it holds below a proxy's prefix.
servers:
  - {url: ..}
security:
  - {bearer: []}
  - {basic: []}
# In the order in which a new user needs them.
tags:
  - {name: Streams, description: A stream groups topics.}
  - {name: Topics, description: A topic stores messages and defines their durability.}
  - {name: Events, description: Send anything and read it from all partitions at once.}
  - {name: Messages, description: Send and read the same messages as Iggy's clients do.}
  - {name: Inboxes and read links, description: Secret URLs for webhooks and web pages.}
  - {name: Schedules, description: Jobs that the server makes at set times.}
  - {name: Consumer offsets, description: Store how far a consumer has read.}
  - {name: Consumer groups, description: Share work among several programs and see their lag.}
  - {name: Claims, description: Workers of a group take messages on a lease and acknowledge them.}
  - {name: Queues, description: Create the queues that SQS clients use.}
  - {name: Partitions, description: Each partition is one ordered log.}
  - {name: Durability, description: See what is at risk and what recovery has found.}
  - {name: Login, description: Start and end sessions. Put your own credentials into these examples.}
  - {name: Users, description: Manage users and their permissions.}
  - {name: Personal access tokens, description: Applications use them instead of a password.}
  - {name: Access keys, description: SQS clients sign their requests with them.}
  - {name: System, description: Statistics and diagnostics of the server.}
  - {name: Cluster, description: Available only in a cluster.}
paths:
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims:
    post:
      operationId: claimMessages
      tags: [Claims]
      summary: Claim messages
      description: >-
        Needs poll_messages. Takes messages of one partition on a lease: acknowledge them, or they come again. With
        Accept: application/octet-stream, the body is one exact payload and the rest is in headers.
      parameters:
        - {name: max_messages, in: query, example: 10, description: "Default 1. More than 1000 counts as 1000.", schema: {type: integer, format: int32, minimum: 1}}
        - {name: max_bytes, in: query, description: "Of the payloads, such as 1MiB; the first message is taken whatever its size. Default and most: 16MiB.", schema: {type: string}}
        - {name: wait, in: query, example: 200ms, description: "How long to wait for a message, with its unit; at most 60s. Default 0.", schema: {type: string}}
        - {name: lease, in: query, description: "1s to 1h. Default: the group's option.", schema: {type: string}}
        - {name: partition_id, in: query, description: "Only this partition. Default: all, in turn.", schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}}
        - {name: payload, in: query, description: base64 gives the exact bytes of every payload., schema: {type: string, enum: [base64]}}
        - {name: ack, in: query, description: "A claim to acknowledge first, with all its messages that were not released; empty for none. If that fails, nothing is claimed.", schema: {type: string}}
        - {name: prefer_partition, in: query, description: "Try this partition first, and the others if it has no work or does not exist. Name each partition in turn, or the others may wait.", schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}}
        - {name: wait_only, in: query, description: "With true, nothing is claimed: the reply is 204 as soon as a claim is worth trying, or when the wait is over. Such a request can be abandoned at any time.", schema: {type: boolean}}
        - {name: prefetch, in: query, description: "Instead of max_messages: further messages that the worker may never begin. If the lease runs out, the delivery counts for none of them. More than 999 counts as 999.", schema: {type: integer, format: int32, minimum: 0}}
      requestBody:
        description: Optional, and JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              example: {}
              properties:
                results: {$ref: "#/components/schemas/JobResults"}
      responses:
        "200":
          description: The claim. The headers that describe it come only with application/octet-stream.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Claim"}}
            application/octet-stream: {schema: {type: string, format: binary}}
            application/vnd.keptlog.records: {schema: {type: string, format: binary, description: The binary form of docs/formats.md.}}
        "204":
          description: There is nothing to claim, or the group is paused.
        "409":
          description: "claim_expired: the claim in ack has ended, or somebody else has its messages. Nothing was changed."
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/work:
    post:
      operationId: reportAndClaim
      tags: [Claims]
      summary: Report outcomes, extend leases and fill free slots
      description: >-
        Needs poll_messages. A worker reports all outcomes that are ready, also of several claims, and gets jobs for its free slots.
        Each job has a verdict of its own, and the call is safe to repeat.
      parameters:
        - {name: slots, in: query, example: 10, description: "The number of jobs that the worker can start at once. The default is 0, and more than 1000 counts as 1000.", schema: {type: integer, format: int32, minimum: 0}}
        - {name: prefetch, in: query, description: "Further jobs that the worker may never begin. It is ignored if the group has limits, or allows only one delivery.", schema: {type: integer, format: int32, minimum: 0}}
        - {name: call_id, in: query, description: "A new random text of up to 64 characters. A repeat of the call gets the same claims again. If the reply is lost, a later call can also name it in unanswered.", schema: {type: string}}
        - {name: on_dead, in: query, description: "Says that the worker runs only the hook of each job in failed_for_good. For any other caller, such a job becomes a dead letter.", schema: {type: boolean}}
        - {name: wait, in: query, description: "How long to wait for a job, with its unit, and at most 60s. A call with outcomes, extensions or progress never waits.", schema: {type: string}}
        - {name: max_bytes, in: query, description: "Limits the payloads, to 1MiB by default and to 16MiB at most. The first job always comes.", schema: {type: string}}
        - {name: lease, in: query, description: "The lease of the new claims, from 1s to 1h. The default is the group's option.", schema: {type: string}}
        - {name: partition_id, in: query, description: Claims only from this partition., schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}}
        - {name: prefer_partition, in: query, description: "Tries this partition first. Name each partition in turn, or the others may wait.", schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}}
        - {name: payload, in: query, description: base64 gives the exact bytes of every payload., schema: {type: string, enum: [base64]}}
      requestBody:
        description: Optional, and JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              example: {"outcomes": []}
              properties:
                outcomes:
                  type: array
                  description: The outcomes of up to 10,000 jobs, in the order in which the jobs ended.
                  items:
                    type: object
                    required: [claim_id, outcome]
                    properties:
                      claim_id: {type: string}
                      offset: {type: integer, format: int64, minimum: 0}
                      offsets: {type: array, items: {type: integer, format: int64, minimum: 0}, description: "Instead of offset, several jobs with the same outcome."}
                      outcome: {type: string, enum: [done, retry, return, unstarted, reject]}
                      result: {description: "Any JSON, for a single job that is done. With more than 64 KiB or 100 levels, the job is done and has a result_error."}
                      result_error: {type: string, description: "In place of result, why the worker cannot send what the job has returned. The first 1 KiB is kept."}
                      on_dead: {type: boolean, description: "For retry and reject. Instead of becoming a dead letter, the job comes again in failed_for_good, so that its hook runs."}
                      delay: {type: string, description: As for a release.}
                      min_delay: {type: string, description: As for a release.}
                      reason: {type: string, description: As for a release.}
                      detail: {type: string, description: As for a release.}
                extend: {type: array, maxItems: 10000, items: {type: string}, description: The ids of claims whose leases begin again.}
                progress:
                  type: array
                  description: The progress of running jobs. It also extends their claims.
                  items:
                    type: object
                    required: [claim_id, offset, progress]
                    properties:
                      claim_id: {type: string}
                      offset: {type: integer, format: int64, minimum: 0}
                      progress: {description: Any JSON of up to 1 KiB.}
                unanswered: {type: array, maxItems: 16, items: {type: string}, description: "The call_id of earlier calls whose replies were lost. Their jobs go back, and those deliveries do not count."}
      responses:
        "200":
          description: The verdicts and the new claims. Everything that is not refused was applied.
          content:
            application/json:
              schema:
                type: object
                required: [refused, cancelled, order, max_deliveries, claims]
                properties:
                  refused:
                    type: array
                    items:
                      type: object
                      required: [claim_id, code, reason]
                      properties:
                        claim_id: {type: string}
                        offset: {type: integer, format: int64, description: It is missing if the extension of the claim was refused.}
                        code: {type: string, enum: [claim_expired, ack_out_of_order, invalid_offset, claim_not_found, unauthorized]}
                        reason: {type: string}
                  cancelled:
                    type: array
                    description: The cancelled jobs of the extended claims.
                    items: {type: object, required: [claim_id, offset], properties: {claim_id: {type: string}, offset: {type: integer, format: int64}}}
                  order: {type: string, enum: [none, key, partition]}
                  max_deliveries: {type: integer, format: int32}
                  claims: {type: array, description: At most one claim for each partition., items: {$ref: "#/components/schemas/Claim"}}
            application/vnd.keptlog.records: {schema: {type: string, format: binary, description: The binary form of docs/formats.md.}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims/{claim_id}/ack:
    post:
      operationId: acknowledgeClaim
      tags: [Claims]
      summary: Acknowledge a claim
      description: >-
        Needs poll_messages, and the user who made the claim. A group with an order accepts only the first messages of each key or partition. It is safe to repeat.
        In the example, replace the claim's id.
      parameters:
        - {name: claim_id, in: path, required: true, example: the-claim_id-of-a-claim, schema: {type: string}}
      requestBody:
        description: Optional, and JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              example: {}
              properties:
                offsets: {type: array, maxItems: 1000, items: {type: integer, format: int64, minimum: 0}, description: Some of the claim's messages. Default all.}
                results: {$ref: "#/components/schemas/JobResults"}
      responses:
        "200":
          description: The messages are acknowledged, as durably as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClaimReceipt"}}}
        "409":
          description: "claim_expired: the claim has ended, or somebody else has its messages. ack_out_of_order: an earlier message of the key is not acknowledged. Nothing was changed."
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims/{claim_id}/extend:
    post:
      operationId: extendClaim
      tags: [Claims]
      summary: Extend a claim's lease
      description: >-
        Needs poll_messages, and the user who made the claim. The new lease counts from now.
        In the example, replace the claim's id.
      parameters:
        - {name: claim_id, in: path, required: true, example: the-claim_id-of-a-claim, schema: {type: string}}
      requestBody:
        description: Optional, and JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              example: {"lease": "30s"}
              properties:
                lease: {type: string, description: "1s to 1h. Default: the claim's lease once more."}
                progress:
                  type: array
                  maxItems: 1000
                  description: The progress of some of the claim's jobs, which they show while they run.
                  items:
                    type: object
                    required: [offset, progress]
                    additionalProperties: false
                    properties:
                      offset: {type: integer, format: int64, minimum: 0}
                      progress: {description: "Any JSON of up to 1 KiB. Larger progress is dropped with a warning."}
      responses:
        "200":
          description: The lease runs for lease_ms.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClaimReceipt"}}}
        "409":
          description: "claim_expired: the claim has ended, or somebody else has its messages. ack_out_of_order: an earlier message of the key is not acknowledged. Nothing was changed."
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims/{claim_id}/release:
    post:
      operationId: releaseClaim
      tags: [Claims]
      summary: Give up a claim
      description: >-
        Needs poll_messages, and the user who made the claim. Later messages of the same key go back with the released ones, uncounted.
        In the example, replace the claim's id.
      parameters:
        - {name: claim_id, in: path, required: true, example: the-claim_id-of-a-claim, schema: {type: string}}
      requestBody:
        description: Optional, and JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              example: {"outcome": "retry", "delay": "5s", "reason": "the database is down"}
              properties:
                outcome: {type: string, enum: [retry, return, unstarted, reject], description: "retry (default): counted, after the back-off. return: at once, not counted, but the job has begun. unstarted: as return, for a job whose handler has not started. reject: a dead letter now."}
                offsets: {type: array, maxItems: 1000, items: {type: integer, format: int64, minimum: 0}, description: Some of the claim's messages. Default all.}
                delay: {type: string, description: "The pause before the messages come again, with its unit; at most 30d."}
                min_delay: {type: string, description: "Instead of delay: the pause is the longer of this and the back-off."}
                reason: {type: string, description: The job keeps its first 255 bytes.}
                detail: {type: string, description: "Such as a stack trace, for the job's failures. Of more than 8 KiB, the beginning and the end are kept."}
      responses:
        "200":
          description: The messages are released.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClaimReceipt"}}}
        "409":
          description: "claim_expired: the claim has ended, or somebody else has its messages. ack_out_of_order: an earlier message of the key is not acknowledged. Nothing was changed."
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs:
    get:
      operationId: listJobs
      tags: [Claims]
      summary: List a group's jobs
      description: >-
        Needs read_topic, poll_messages or manage_jobs. Unfinished jobs come by partition and offset. Ready jobs are listed only with state=ready, id, task or exact_task.
        Finished jobs are listed only with their state, such as done, and begin with the newest message.
      parameters:
        - {name: state, in: query, example: dead, description: By default all unfinished jobs except the ready ones., schema: {$ref: "#/components/schemas/AnyJobState"}}
        - {name: key, in: query, description: Only jobs with this key., schema: {type: string}}
        - {name: id, in: query, description: "Only jobs with this id, message_id or task_id. The search reads their messages, and a page ends at the first match.", schema: {type: string, pattern: "^([0-9]{1,39}|[0-9a-fA-F-]{32,36})$"}}
        - {name: task, in: query, description: "Only jobs whose task contains this, or whose task_id is this, in any case. The search reads their messages.", schema: {type: string}}
        - {name: exact_task, in: query, description: "Only jobs of the task with exactly this name. The search reads their messages.", schema: {type: string}}
        - {name: reason, in: query, description: "Only jobs whose reason contains this, in any case.", schema: {type: string}}
        - {name: limit, in: query, description: "A page has at most 1000 jobs, and ends after 16 MiB of payloads.", schema: {type: integer, format: int64, minimum: 1, default: 100}}
        - {name: cursor, in: query, description: That of the previous page., schema: {type: string}}
        - {name: payload, in: query, description: base64 gives the exact bytes of every payload., schema: {type: string, enum: [base64]}}
      responses:
        "200":
          description: A page. It can be short, or empty, and still have a cursor.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobPage"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/{partition_id}/{offset}:
    get:
      operationId: getJob
      tags: [Claims]
      summary: Show what has become of one job
      description: >-
        Needs read_topic, poll_messages or manage_jobs. The job can be finished or not. If the message is not a job of this group, or no longer exists, the reply is a 404 with the reason.
      parameters:
        - {name: offset, in: path, required: true, example: 0, schema: {type: integer, format: int64, minimum: 0}}
        - {name: wait, in: query, description: "Waits up to this long, and at most 60s, until the job has ended or has become a dead letter. If the time runs out, the reply shows the job as it is.", schema: {type: string}}
        - {name: follow, in: query, description: "For a job that gave way, true shows the job that has stayed in its place, and a wait goes on with that job.", schema: {type: boolean, default: false}}
        - {name: payload, in: query, description: base64 gives the exact bytes of the payload., schema: {type: string, enum: [base64]}}
        - {name: id, in: query, description: "The id of the job's message. If the offset now holds another message, the reply is a 404.", schema: {type: string}}
      responses:
        "200":
          description: The job.
          content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/named:
    get:
      operationId: getNamedJob
      tags: [Claims]
      summary: Show the job of a name
      description: >-
        Needs read_topic, poll_messages or manage_jobs. Shows the name's running job, or else the one that runs next, or else its last one. If none is known, the reply is a 404. In the example, replace the name and the task.
      parameters:
        - {name: name, in: query, required: true, example: doc-7, description: The name that was sent as unique or replace., schema: {type: string}}
        - {name: task, in: query, description: "The whole name of the task. Without it, the call means the jobs that have none.", schema: {type: string}}
        - {name: key, in: query, description: "The key of the jobs. Without it, the call means the jobs that have none.", schema: {type: string}}
        - {name: payload, in: query, description: base64 gives the exact bytes of the payload., schema: {type: string, enum: [base64]}}
      responses:
        "200":
          description: The job.
          content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/lookup:
    post:
      operationId: lookUpJobs
      tags: [Claims]
      summary: Show or await many jobs
      description: >-
        Needs read_topic, poll_messages or manage_jobs, and changes nothing. It takes up to 5000 jobs. Each gets its own answer, so a missing job fails no other.
      requestBody:
        required: true
        description: JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              required: [jobs]
              additionalProperties: false
              example: {"jobs": [{"partition_id": 0, "offset": 0, "count": 2}]}
              properties:
                jobs: {$ref: "#/components/schemas/NamedJobs"}
                payload: {type: string, enum: [none, base64], description: "none leaves the payloads out, and base64 gives their exact bytes."}
                details: {type: boolean, default: true, description: "false leaves out failures, and the time, deliveries and worker of a finished job. That is much faster."}
                wait: {type: string, description: "Waits up to this long, and at most 60s. Only the jobs that have ended, are dead letters or have an error then get an answer."}
                until: {type: string, enum: [any, all], description: "Whether the wait ends with the first such job, which is the default, or with the last."}
                follow: {type: boolean, default: false, description: "For a job that gave way, true answers with the job that has stayed in its place, and a wait goes on with that job."}
      responses:
        "200":
          description: The answers, in any order.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobAnswers"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/cancel:
    post:
      operationId: cancelJobs
      tags: [Claims]
      summary: Cancel many jobs
      description: >-
        Needs poll_messages or manage_jobs. It cancels up to 1000 jobs as the call for one job does, with one write for each partition. It is safe to repeat.
      requestBody:
        required: true
        description: JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              required: [jobs]
              additionalProperties: false
              example: {"jobs": [{"partition_id": 0, "offset": 0}]}
              properties:
                jobs: {$ref: "#/components/schemas/NamedJobs"}
                payload: {type: string, enum: [none, base64], description: As in a lookup.}
                details: {type: boolean, default: true, description: As in a lookup.}
                batch: {type: boolean, default: false, description: "With true, the open jobs of each named last job's batch are cancelled too."}
      responses:
        "200":
          description: The jobs afterwards, in any order. The decisions are stored as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobAnswers"}}}
  /streams/{stream_id}/jobs:
    get:
      operationId: findJobs
      tags: [Claims]
      summary: Find the jobs that have an id or a key
      description: >-
        Needs any permission on the stream, and searches the topics whose jobs you may see. The reply has one job for each group that was given the message,
        including dead letters and the copies of SNS. An id that the server has made is usually found at once. For a key or any other id, the server reads the messages
        in pages of about two seconds, beginning with the most recent ones.
      parameters:
        - {name: id, in: query, example: 01a3f2c4-9b10-4003-8d5e-2f6a7c1e90b4, description: "Give this or key. The id of a message, of a task of Celery or Laravel, or the one that Publish has returned. If a longer text has one UUID inside it, the search looks for both.", schema: {type: string, minLength: 1}}
        - {name: key, in: query, description: "The whole key of the messages, exactly as it was sent. In SQS, that is the MessageGroupId.", schema: {type: string, minLength: 1}}
        - {name: scan, in: query, description: "With false, the server only follows the time in an id that it has made. The reply then has no copies and no cursor, and is never complete.", schema: {type: boolean, default: true}}
        - {name: cursor, in: query, description: That of the previous page., schema: {type: string}}
        - {name: payload, in: query, description: base64 gives the exact bytes of every payload., schema: {type: string, enum: [base64]}}
      responses:
        "200":
          description: The jobs that this page has found. It can be empty and still have a cursor.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobSearch"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/retry:
    post:
      operationId: retryJobs
      tags: [Claims]
      summary: Run jobs now
      description: >-
        Needs manage_jobs. Dead, retrying and scheduled jobs come now, to this group alone. Dead ones begin their count of deliveries anew.
      requestBody:
        required: true
        description: JSON whatever its content type says.
        content:
          application/json:
            schema: {$ref: "#/components/schemas/JobChoice"}
      responses:
        "200":
          description: The decision is stored as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobsDecided"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/skip:
    post:
      operationId: skipJobs
      tags: [Claims]
      summary: Finish jobs without running them
      description: >-
        Needs manage_jobs; for scheduled jobs, poll_messages is enough. Running jobs are left alone.
      requestBody:
        required: true
        description: JSON whatever its content type says.
        content:
          application/json:
            schema: {$ref: "#/components/schemas/JobChoice"}
      responses:
        "200":
          description: The decision is stored as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobsDecided"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/bound:
    get:
      operationId: getJobBound
      tags: [Claims]
      summary: Name the jobs that are stored now
      description: Needs poll_messages or manage_jobs. With this bound, the cancellation of a name can arrive late or twice, and still ends no later job.
      responses:
        "200":
          description: The bound.
          content:
            application/json:
              schema:
                type: object
                required: [bound]
                properties:
                  bound: {type: string, description: Pass it on as it is.}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/cancel-waiting:
    post:
      operationId: cancelWaitingJobs
      tags: [Claims]
      summary: Cancel the waiting jobs of a name
      description: >-
        Needs poll_messages or manage_jobs. The jobs that were sent with this task, and with this name as unique or replace, end as skipped, whatever their keys are. Running jobs and dead letters stay as they are.
        It is safe to repeat.
      requestBody:
        required: true
        description: JSON whatever its content type says.
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              example: {"name": "doc-7", "task": "reindex"}
              properties:
                name: {type: string, minLength: 1, maxLength: 255}
                task: {type: string, description: "The whole name of the task. Without it, the call means the jobs that have no task."}
                bound: {type: string, description: "The reply to GET .../jobs/bound. The jobs that were sent after that call stay."}
      responses:
        "200":
          description: The decision is stored as the topic's consumer_offset_durability says.
          content:
            application/json:
              schema:
                type: object
                required: [count]
                properties:
                  count: {type: integer, format: int64, description: The jobs that this call has cancelled.}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/{partition_id}/{offset}/cancel:
    post:
      operationId: cancelJob
      tags: [Claims]
      summary: Cancel a job
      description: >-
        Needs poll_messages or manage_jobs. The job is never handed out again. A waiting job ends as skipped. A running job is marked as cancelled, and ends as skipped unless its worker
        acknowledges it. A finished job and a dead letter stay as they are. It is safe to repeat.
      parameters:
        - {name: offset, in: path, required: true, example: 0, schema: {type: integer, format: int64, minimum: 0}}
        - {name: id, in: query, description: "The id of the job's message. If the offset now holds another message, the reply is a 404.", schema: {type: string}}
        - {name: batch, in: query, description: "With true, the open jobs of a last job's batch are cancelled too.", schema: {type: boolean, default: false}}
      responses:
        "200":
          description: The job afterwards. The decision is stored as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/blocked/{partition_id}/{offset}/retry:
    post:
      operationId: retryBlockedMessage
      tags: [Claims]
      summary: Deliver a blocked message again
      description: >-
        Needs manage_jobs. Its count starts anew. In the example, replace partition and offset by one of the group's blocked_messages.
      parameters:
        - {name: offset, in: path, required: true, example: 0, schema: {type: integer, format: uint64, minimum: 0}}
        - {name: id, in: query, description: "The id of the job's message. If the offset now holds another message, the reply is a 404.", schema: {type: string}}
      responses:
        "200":
          description: The decision is stored as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClaimReceipt"}}}
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/blocked/{partition_id}/{offset}/skip:
    post:
      operationId: skipBlockedMessage
      tags: [Claims]
      summary: Pass a blocked message
      description: >-
        Needs manage_jobs. The group goes on without it. In the example, replace partition and offset by one of the group's blocked_messages.
      parameters:
        - {name: offset, in: path, required: true, example: 0, schema: {type: integer, format: uint64, minimum: 0}}
        - {name: id, in: query, description: "The id of the job's message. If the offset now holds another message, the reply is a 404.", schema: {type: string}}
      responses:
        "200":
          description: The decision is stored as the topic's consumer_offset_durability says.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClaimReceipt"}}}
  /streams/{stream_id}/topics/{topic_id}/events:
    get:
      operationId: readEvents
      tags: [Events]
      summary: Read events
      description: >-
        Needs read_topic or poll_messages. Reads all partitions, each in its own order. Send the reply's cursor with the next read. With Accept:
        application/x-ndjson, each line is an event or {"gap": …}. With Accept: text/event-stream, the reply follows the topic, and its ids are cursors;
        its named events are cursor, gap, heartbeat and end. Long replies are compressed if Accept-Encoding allows gzip.
        Unknown parameters are refused; an event stream and a read link ignore those that resemble no known one.
      parameters:
        - name: from
          in: query
          description: "Where to begin without a cursor: first (default), now, an RFC 3339 time, or a duration ago such as 15m."
          schema: {type: string}
        - {name: cursor, in: query, description: Continue behind the reply that gave it., schema: {type: string}}
        - name: limit
          in: query
          description: Events in the reply, or in one batch of an event stream. Default 100; at most 100000 are returned.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: wait
          in: query
          example: 200ms
          description: How long to wait if there is nothing, with its unit; at most 60s.
          schema: {type: string}
        - name: partition_id
          in: query
          example: 0
          description: Only this partition. Needed for topics with more than 256.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: visibility
          in: query
          description: persisted returns only events that survive a power failure.
          schema: {type: string, enum: [topic, persisted]}
        - {name: payload, in: query, description: base64 gives the exact bytes of every payload., schema: {type: string, enum: [base64]}}
        - {name: Last-Event-ID, in: header, description: "A cursor. It takes precedence over the query. Polyfills of EventSource may send it as the parameter lastEventId or evs_last_event_id instead.", schema: {type: string}}
      responses:
        "200":
          description: The events; the list may be empty.
          content:
            application/json: {schema: {$ref: "#/components/schemas/EventPage"}}
            application/vnd.keptlog.records: {schema: {type: string, format: binary, description: The binary form of docs/formats.md.}}
            application/x-ndjson: {schema: {type: string}}
            text/event-stream: {schema: {type: string}}
    post:
      operationId: sendEvents
      tags: [Events]
      summary: Send events
      description: >-
        Needs send_messages. Any body is one event, stored byte for byte with its content type. The types for lines and batches, or split, make several
        of it. The body may be compressed with gzip, deflate or zstd. The headers traceparent, tracestate and ce-* are stored, and so is
        Keptlog-Header-NAME, as name. An error lists the confirmations of what was stored before it. Unknown parameters and Keptlog-* headers are refused.
      parameters:
        - name: split
          in: query
          description: >-
            One event for each line, for each CSV record (whose quoted cells may have line breaks), for each element of a JSON array, or for the whole body. records is the binary form of docs/formats.md, whose
            content type is application/vnd.keptlog.records; a wrong checksum in it is 400 checksum_mismatch. batches is the same form with a batch
            for each of several partitions. By default the content type decides.
          schema: {type: string, enum: [lines, csv, array, none, records, batches]}
        - {name: key, in: query, description: The key of all events. It chooses their partition., schema: {type: string}}
        - {name: task, in: query, description: "The name of the task that the events call, which is stored as their header keptlog-task. It has 1 to 255 characters.", schema: {type: string}}
        - {name: key_from, in: query, description: "A JSON pointer to each event's key, such as /customer/id. An event without that key is refused.", schema: {type: string}}
        - name: partition_id
          in: query
          example: 0
          description: The partition of all events. Without it, their keys choose.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - {name: keep_headers, in: query, description: "Request headers to store with the events, separated by commas.", schema: {type: string}}
        - {name: id_from, in: query, description: "The request header that serves as Idempotency-Key, or a JSON pointer to each event's own id.", schema: {type: string}}
        - {name: follows, in: query, description: "The idempotent producer's previous request is still under way. This one waits up to 1 s for it, and is stored only behind it. Needs partition_id. With split=batches, it instead lets a producer have several batches with idempotency keys, which are stored in their order.", schema: {type: boolean}}
        - {name: deliver_at, in: query, description: "No group gets the events before this RFC 3339 time, at most 366 days ahead.", schema: {type: string}}
        - {name: deliver_after, in: query, description: "The same as a duration from now, such as 15m.", schema: {type: string}}
        - {name: expires, in: query, description: "A job that has not begun this long after it was due is skipped. A duration such as 10m, up to 366 days.", schema: {type: string}}
        - {name: unique, in: query, description: "A name of 1 to 255 bytes. The job is skipped if one of the same task, key and name still waits for its first run. Jobs of one name never run at once. Without a key, the name chooses the partition.", schema: {type: string}}
        - {name: replace, in: query, description: "The same, but the older job is skipped.", schema: {type: string}}
        - {name: last, in: query, description: "The last event waits until all others have ended, of which there can be 10,000. Needs Idempotency-Key and a single partition.", schema: {type: boolean}}
        - {name: ids, in: query, description: "The receipt lists each event's id, partition and offset. Needs Idempotency-Key, and at most 100,000 events.", schema: {type: boolean}}
        - {name: withdrawn, in: query, description: "Stores the events as jobs that have expired, so that the same request without this parameter is only a repeat. Needs Idempotency-Key.", schema: {type: boolean}}
        - {name: group, in: query, description: "The receipt of a repeat lists the jobs that are cancelled in this group. Needs a single event, or ids.", schema: {type: string}}
        - name: Idempotency-Key
          in: header
          description: Within the topic's idempotency_window, the same key with the same body, task and job options stores nothing and gets the first receipt. Trace headers and times of delivery may differ. X-Idempotency-Key works too.
          schema: {type: string}
        - {name: Keptlog-Key, in: header, description: The same as key., schema: {type: string}}
        - {name: Keptlog-Task, in: header, description: "The same as task, in UTF-8.", schema: {type: string}}
        - {name: Keptlog-Partition, in: header, description: The same as partition_id., schema: {type: string}}
        - {name: Keptlog-Message-Id, in: header, description: The id of a single event., schema: {type: string}}
        - {name: ack, in: query, description: "replicated (default): wait for the topic's durability, also if that is persisted. none: do not wait.", schema: {type: string, enum: [replicated, none]}}
        - name: Keptlog-Durability
          in: header
          description: persisted makes this write more durable than the topic's policy. archived also waits until it is in the server's archive.
          schema: {type: string, enum: [replicated, persisted, archived]}
        - name: Keptlog-Producer-Id
          in: header
          description: >-
            Makes retries safe: a random number that identifies this producer. Needs the epoch and the sequence as well, and a partition
            or a key.
          schema: {type: integer, format: uint64, minimum: 1}
        - name: Keptlog-Producer-Epoch
          in: header
          description: >-
            Increase it when the producer restarts. The sequence can then start anywhere, and requests with an older epoch are refused.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: Keptlog-Producer-Sequence
          in: header
          description: Sequence number of the request's first message in its partition; the following messages count up from it.
          schema: {type: integer, format: uint64, minimum: 0}
        - name: Keptlog-Expected-Offset
          in: header
          description: >-
            Store the events only if the first of them gets this offset. Needs a partition.
          schema: {type: integer, format: int64, minimum: 0}
        - name: Keptlog-Expected-Partitions
          in: header
          description: >-
            Store the events only if the topic has this number of partitions. A repeat of stored events is confirmed with any number.
          schema: {type: integer, format: int64, minimum: 0}
      requestBody:
        content:
          application/json:
            example: {order: 1039, customer: {id: c4}}
            schema: {description: One event., example: {order: 1039, customer: {id: c4}}}
          text/plain:
            example: The backup has finished.
            schema: {type: string}
          application/x-ndjson:
            example: |
              {"level": "info", "host": "a"}
              {"level": "warn", "host": "b"}
            schema: {type: string}
          application/cloudevents-batch+json:
            example:
              - {specversion: "1.0", type: order.paid, source: /shop, id: "1", data: {order: 1039}}
              - {specversion: "1.0", type: order.sent, source: /shop, id: "2", data: {order: 1039}}
            schema: {type: array, items: {}}
          application/vnd.keptlog.events+json:
            example:
              events:
                - {key: c4, headers: {region: eu}, data: {order: 1039}}
                - {key: c5, content_type: text/plain, text: The order was cancelled.}
            schema: {$ref: "#/components/schemas/EventPage"}
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: A retry. Nothing was stored, and the reply is the first receipt. With split=batches, one line with the result of each batch.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}
            application/x-ndjson: {schema: {type: string}}
        "201":
          description: Stored, with one confirmation for each partition that was written.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}
        "202":
          description: Appended, without waiting for storage.
        "409":
          description: sequence_gap, sequence_reused, sequence_not_compared or producer_fenced, as for messages.
        "412":
          description: "offset_mismatch: the first event would not get the expected offset. Nothing was stored."
        "422":
          description: "idempotency_key_reused: the key was used for another body. Nothing was stored."
  /streams/{stream_id}/topics/{topic_id}/events/{partition_id}/{offset}:
    get:
      operationId: readEventPayload
      tags: [Events]
      summary: Download one payload
      description: Needs read_topic or poll_messages. The exact bytes of one event, as an attachment.
      parameters:
        - {name: offset, in: path, required: true, example: 0, schema: {type: integer, format: int64, minimum: 0}}
        - {name: visibility, in: query, description: As in a read of events., schema: {type: string, enum: [topic, persisted]}}
      responses:
        "200":
          description: The payload, with its content type.
          content:
            "*/*": {schema: {type: string, format: binary}}
  /streams/{stream_id}/topics/{topic_id}/messages:
    get:
      operationId: pollMessages
      tags: [Messages]
      summary: Poll messages
      description: >-
        Needs read_topic or poll_messages. With Accept: application/octet-stream, the reply contains only the payloads, each followed by LF. With
        Accept: text/event-stream, it is a stream of server-sent events that continues as messages are appended: each message is an event
        whose id is its offset and whose data is an element of messages. The other events are gap, heartbeat and end.
      parameters:
        - {name: consumer_id, in: query, example: billing, description: Number or name. Default 1., schema: {type: string}}
        - name: partition_id
          in: query
          example: 0
          description: Default 0.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: kind
          in: query
          example: next
          description: "Where to start: offset (default), timestamp, first, last, or next, which continues after the consumer's stored offset."
          schema: {type: string, enum: [offset, timestamp, first, last, next]}
        - name: value
          in: query
          description: Offset, or microseconds since the epoch. Default 0.
          schema: {type: integer, format: uint64, minimum: 0}
        - name: count
          in: query
          description: >-
            Default 10. 0 returns no messages, only the current offset. A live stream uses it only with kind=last, where 0 means only new
            messages.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: auto_commit
          in: query
          description: >-
            Whether to store the offset of the last message returned. It is stored before the reply is sent, without a durability guarantee: it does not prove that anybody has received or processed the messages.
            Default false.
          schema: {type: boolean}
        - name: visibility
          in: query
          description: persisted returns only messages that survive a power failure.
          schema: {type: string, enum: [topic, persisted]}
        - name: epoch
          in: query
          description: >-
            The epoch of the last reply that this reader has seen. If a recovery has since removed messages that it had read, the reply
            starts where they were and reports a gap with the reason recovery.
          schema: {type: integer, format: uint64, minimum: 0}
        - name: wait
          in: query
          example: 200ms
          description: >-
            How long the poll may wait if there are no messages: microseconds, or a time such as 500ms or 5s, at most 60s. Default 0. Live
            streams always wait.
          schema: {type: string}
        - name: context
          in: query
          description: >-
            The context of an earlier reply as JSON. The poll is refused with history_unavailable if the partition has been purged, or deleted
            and created again, since.
          schema: {type: string}
        - name: ids
          in: query
          description: >-
            Event ids of a live stream: offset (default), or epoch for ids like offset@epoch. With epoch, a reader that resumes is also
            told if a recovery has removed messages that it had read.
          schema: {type: string, enum: [offset, epoch]}
        - name: Last-Event-ID
          in: header
          description: >-
            The id of the last event that this reader received. The stream or poll continues after it, whatever kind and value say. Browsers
            send this header automatically. Polyfills of EventSource may send it as the parameter lastEventId or evs_last_event_id instead.
          schema: {type: string}
        - {name: with_event, in: query, description: Whether messages in JSON get the member event. Default false., schema: {type: boolean}}
      responses:
        "200":
          description: The messages; the list may be empty.
          content:
            application/json: {schema: {$ref: "#/components/schemas/PolledMessages"}}
            application/octet-stream: {schema: {type: string, format: binary}}
            text/event-stream:
              example: |+
                id: 40
                event: heartbeat
                data: {"partition_id":0,"current_offset":41,"next_offset":41,"epoch":7}

                id: 41
                data: {"header":{"checksum":1,"id":7,"offset":41,"timestamp":1796032800000000,"origin_timestamp":1796032800000000,"user_headers_length":0,"payload_length":5,"reserved":0},"payload":"aGVsbG8=","user_headers":[]}

                event: heartbeat
                data: {"partition_id":0,"current_offset":41,"next_offset":42,"epoch":7}

              schema: {type: string}
    post:
      operationId: sendMessages
      tags: [Messages]
      summary: Send messages
      description: >-
        Needs send_messages. 201 means that the messages are as durable as the topic promises; 202 (ack=none) means only that they were
        appended, in order. With application/octet-stream the body is one message; with application/x-ndjson each line is one message,
        stored as it is. The body may be compressed with gzip, deflate or zstd.
      parameters:
        - {name: ack, in: query, description: "replicated (default): wait for the topic's durability, also if that is persisted. none: do not wait.", schema: {type: string, enum: [replicated, none]}}
        - name: Keptlog-Durability
          in: header
          description: persisted makes this write more durable than the topic's policy. archived also waits until it is in the server's archive.
          schema: {type: string, enum: [replicated, persisted, archived]}
        - name: Keptlog-Key
          in: header
          description: "For octet-stream and ndjson: the key that selects the partition."
          schema: {type: string}
        - {name: Keptlog-Partition, in: header, description: "For octet-stream and ndjson: the partition.", schema: {type: string}}
        - {name: split, in: query, description: "For ndjson: split the body at each line feed even if it looks like compressed data, UTF-16, indented JSON or lines that end in CR alone, which are refused otherwise.", schema: {type: string, enum: [lines]}}
        - name: Idempotency-Key
          in: header
          description: Within the topic's idempotency_window, the same key with the same messages stores nothing and gets the first receipt. X-Idempotency-Key works too. With Keptlog-Producer-Id, the sequence decides instead.
          schema: {type: string}
        - {name: Keptlog-Message-Id, in: header, description: "For octet-stream: the message id.", schema: {type: string}}
        - name: Keptlog-Producer-Id
          in: header
          description: >-
            Makes retries safe: a random number that identifies this producer. Needs the epoch and the sequence as well, and a partition
            or a key.
          schema: {type: integer, format: uint64, minimum: 1}
        - name: Keptlog-Producer-Epoch
          in: header
          description: >-
            Increase it when the producer restarts. The sequence can then start anywhere, and requests with an older epoch are refused.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: Keptlog-Producer-Sequence
          in: header
          description: Sequence number of the request's first message in its partition; the following messages count up from it.
          schema: {type: integer, format: uint64, minimum: 0}
        - name: Keptlog-Expected-Offset
          in: header
          description: >-
            Store the messages only if the first of them gets this offset. Needs a partition. For ndjson, it applies to the first line.
          schema: {type: integer, format: int64, minimum: 0}
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/SendMessages"}}
          application/octet-stream: {schema: {type: string, format: binary}}
          application/x-ndjson:
            example: |
              {"level": "info"}
              {"level": "warn"}
            schema: {type: string}
        required: true
      responses:
        "200":
          description: >-
            All messages of this idempotent producer or idempotency key had already been stored. The reply is their first confirmation, sent once they are as
            durable as Iggy-Durability says.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}
        "201":
          description: Stored, and as durable as Iggy-Durability says.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}
        "202":
          description: Appended, without waiting for storage.
        "409":
          description: >-
            sequence_gap: expected_sequence is the next sequence to send. sequence_reused: other messages are stored under these sequence
            numbers. producer_fenced: the producer has already written with a newer epoch. Each has partition_id, and nothing was stored.
            sequence_not_compared: the numbers are used, but their messages cannot be read. If it has confirmations, a retry has succeeded.
        "412":
          description: >-
            offset_mismatch: the first message would not get the expected offset; end_offset is the next offset to be given. Nothing was
            stored.
        "422":
          description: "idempotency_key_reused: the key was used for other messages. Nothing was stored."
  /streams/{stream_id}/topics/{topic_id}/messages/deferred:
    get:
      operationId: pollDeferred
      tags: [Messages]
      summary: Poll and wait (clients of Iggy 0.10)
      description: >-
        Needs read_topic or poll_messages. Answers when there are min_count messages or max_bytes, or when the wait ends.
      parameters:
        - {name: consumer_id, in: query, example: billing, description: Number or name. Default 1., schema: {type: string}}
        - name: partition_id
          in: query
          example: 0
          description: Default 0.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: kind
          in: query
          example: next
          description: "Where to start: offset (default), timestamp, first, last, or next, which continues after the consumer's stored offset."
          schema: {type: string, enum: [offset, timestamp, first, last, next]}
        - name: value
          in: query
          description: Offset, or microseconds since the epoch. Default 0.
          schema: {type: integer, format: uint64, minimum: 0}
        - name: count
          in: query
          description: Default 10.
          schema: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
        - name: min_count
          in: query
          description: Wait until there are as many messages, at most count. Default 1.
          schema: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
        - name: max_bytes
          in: query
          example: 1048576
          description: The reply ends with the message that reaches this size. Default 1 MiB.
          schema: {type: integer, format: int64, minimum: 344, maximum: 4294967295}
        - name: wait_us
          in: query
          example: 1000
          description: How long to wait, in microseconds; the server waits at most 60 s. Default 1 s.
          schema: {type: integer, format: int64, minimum: 0, maximum: 600000000}
        - name: request_timeout_us
          in: query
          example: 11000000
          description: When the client gives up, in microseconds; at least a second more than wait_us. Default 11 s.
          schema: {type: integer, format: int64, minimum: 1, maximum: 630000000}
        - name: auto_commit
          in: query
          description: "Must be false: a proxy may repeat a GET."
          schema: {type: boolean, enum: [false]}
        - {name: context, in: query, description: "The context of an earlier reply, as JSON.", schema: {type: string}}
      responses:
        "200":
          description: The messages; the list may be empty.
          content:
            application/json: {schema: {$ref: "#/components/schemas/PolledMessages"}}
    post:
      operationId: pollDeferredAndCommit
      tags: [Messages]
      summary: Poll, wait and store the offset (clients of Iggy 0.10)
      description: >-
        Needs read_topic or poll_messages. The same as GET, with an empty body; can store the offset of the last message returned.
      parameters:
        - {name: consumer_id, in: query, example: billing, description: Number or name. Default 1., schema: {type: string}}
        - name: partition_id
          in: query
          example: 0
          description: Default 0.
          schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
        - name: kind
          in: query
          example: next
          description: "Where to start: offset (default), timestamp, first, last, or next, which continues after the consumer's stored offset."
          schema: {type: string, enum: [offset, timestamp, first, last, next]}
        - name: value
          in: query
          description: Offset, or microseconds since the epoch. Default 0.
          schema: {type: integer, format: uint64, minimum: 0}
        - name: count
          in: query
          description: Default 10.
          schema: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
        - name: min_count
          in: query
          description: Wait until there are as many messages, at most count. Default 1.
          schema: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
        - name: max_bytes
          in: query
          example: 1048576
          description: The reply ends with the message that reaches this size. Default 1 MiB.
          schema: {type: integer, format: int64, minimum: 344, maximum: 4294967295}
        - name: wait_us
          in: query
          example: 1000
          description: How long to wait, in microseconds; the server waits at most 60 s. Default 1 s.
          schema: {type: integer, format: int64, minimum: 0, maximum: 600000000}
        - name: request_timeout_us
          in: query
          example: 11000000
          description: When the client gives up, in microseconds; at least a second more than wait_us. Default 11 s.
          schema: {type: integer, format: int64, minimum: 1, maximum: 630000000}
        - name: auto_commit
          in: query
          description: Whether to store the offset of the last message returned. Default false.
          schema: {type: boolean}
        - {name: context, in: query, description: "The context of an earlier reply, as JSON.", schema: {type: string}}
      responses:
        "200":
          description: The messages; the list may be empty.
          content:
            application/json: {schema: {$ref: "#/components/schemas/PolledMessages"}}
  # An inbox gets its bodies from sendEvents, and a read link its parameters and its reply from readEvents.
  /calls:
    post:
      operationId: makeCalls
      tags: [Events]
      summary: Make several calls in one request
      description: >-
        Carries up to 64 calls that send events, claim, report outcomes, or acknowledge, extend or release a claim, for any topics and groups. They run in
        parallel, and each has the permissions, limits and answer of a request of its own. docs/formats.md describes both bodies.
      requestBody:
        required: true
        description: For each call, a line with its path and the length of its body, its headers, an empty line, and its body. At most 2 MiB.
        content:
          application/vnd.keptlog.calls:
            schema: {type: string}
            example: "/streams/orders/topics/events/events 5\nContent-Type: text/plain\n\nhello\n"
      responses:
        "200":
          description: >-
            The answers, as they become ready. Each has a line with the index of its call, its status, the length of its body and the milliseconds that it took, then its headers, an empty line,
            and its body. A call without an answer may have been carried out.
          content:
            application/vnd.keptlog.calls: {schema: {type: string, format: binary}}
  /inboxes/{secret}:
    get:
      operationId: testInbox
      tags: [Inboxes and read links]
      summary: Test an inbox's URL, or send an event in a query
      description: >-
        Needs no credentials. With a query or a body, it works like POST. Otherwise it stores nothing, and neither do HEAD and the OPTIONS
        handshake of CloudEvents.
        In the example, replace the secret by that of an inbox.
      security: []
      responses:
        "200": {description: "The inbox exists, and the reply has no body. For a repeated event, the reply is the first receipt."}
        "201":
          description: The event was stored.
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}}
    post:
      operationId: postToInbox
      tags: [Inboxes and read links]
      summary: Send events to an inbox
      description: >-
        Needs no credentials. The inbox's settings decide how the body becomes events. A query, and a path below this URL, change nothing:
        they are stored as the events' headers keptlog-query and keptlog-path. In the example, replace the secret by that of an inbox.
      security: []
      responses:
        "200":
          description: A repeat, by the inbox's id_from. Nothing was stored, and the reply is the first receipt.
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}}
        "201":
          description: Stored with the topic's durability.
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}}
    put:
      operationId: putToInbox
      tags: [Inboxes and read links]
      summary: Send events to an inbox with PUT
      description: The same as POST. In the example, replace the secret by that of an inbox.
      security: []
      responses:
        "200":
          description: A repeat, by the inbox's id_from. Nothing was stored, and the reply is the first receipt.
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}}
        "201":
          description: Stored with the topic's durability.
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmations"}}}
  /read-links/{secret}:
    get:
      operationId: readByLink
      tags: [Inboxes and read links]
      summary: Read events through a read link
      description: >-
        Needs no credentials, and works from any origin. Otherwise it is the same as reading the events of the link's topic.
        In the example, replace the secret by that of a read link.
      security: []
      responses: {}
components:
  securitySchemes:
    basic: {type: http, description: "Username and password, or any name and a personal access token.", scheme: basic}
    bearer: {type: http, description: "An access token from /users/login, a personal access token, or the token of an outside issuer. If that matches several users, the header Keptlog-User chooses one.", scheme: bearer}
  schemas:
    Error:
      type: object
      description: The body of every error response. Some errors add members.
      additionalProperties: true
      required: [code, field, id, reason]
      properties:
        id: {type: integer, format: int32, description: "Apache Iggy's number for this error, or else the HTTP status."}
        code: {type: string, example: stream_id_not_found, description: A stable name in snake case.}
        reason: {type: string, description: An explanation for people; includes the offending values.}
        field: {type: [string, "null"], description: "The member or parameter that is wrong, or null."}
    OptionText: {type: [boolean, integer, string], example: 7 days, description: "A string, true, false or a whole number."}
    ConsumerId: {type: [integer, string], example: billing, description: "A number up to 4294967295, or a name."}
    Claim:
      type: object
      required: [claim_id, partition_id, lease_ms, events, gaps]
      properties:
        claim_id: {type: string}
        partition_id: {type: integer, format: int32}
        lease_ms: {type: integer, format: int64}
        prefetched: {type: boolean, description: "Only if true, and only from POST …/work. If the lease runs out, the delivery counts for none of the jobs."}
        last_reasons: {type: object, additionalProperties: {type: string}, description: "Only from POST …/work. It has, by offset, the reason with which a job last came back."}
        failed_for_good: {type: array, items: {type: integer, format: int64}, description: "Only from POST …/work?on_dead=true. The offsets of the jobs that have no try left, and come only for their hooks."}
        lease_expired: {type: boolean, description: "Only if true: the one message of this claim comes alone, because a lease on it has run out."}
        last_delivery: {type: boolean, description: "Only if true, or with lease_expired: whether a message of this claim has reached max_deliveries."}
        batches:
          type: array
          description: Only if the claim has last jobs, and one for each.
          items:
            type: object
            required: [offset, from_offset, total, failed]
            properties:
              offset: {type: integer, format: int64, description: The offset of the last job.}
              from_offset: {type: integer, format: int64, description: "The other jobs of the batch have the offsets from here up to the last job."}
              total: {type: integer, format: int32, description: The number of other jobs.}
              failed: {type: integer, format: int32, description: "How many of them are dead letters, or have ended without being done. The rest are done."}
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        gaps: {type: array, items: {$ref: "#/components/schemas/EventGap"}}
    JobState: {type: string, enum: [running, retrying, scheduled, held, dead, ready]}
    JobEnd: {type: string, enum: [done, skipped, discarded, handed_over, lost, finished], description: "How a job has ended. finished means that the cause is not known."}
    AnyJobState:
      oneOf: [{$ref: "#/components/schemas/JobState"}, {$ref: "#/components/schemas/JobEnd"}]
    JobSearch:
      type: object
      required: [jobs, complete]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
        complete: {type: boolean, description: "Whether this is the last page, and all partitions were searched. Only then do pages without jobs mean that no job has this id or key."}
        cursor: {type: string, description: Absent on the last page.}
        searched_back_to: {type: string, format: date-time, description: "While there is a cursor: all messages since this time have been searched. Absent until the newest messages of all partitions have been searched."}
        unsearched:
          type: array
          description: The partitions that this page could not read.
          items:
            type: object
            required: [topic, partition_id, reason]
            properties:
              topic: {type: string}
              partition_id: {type: integer, format: int32}
              reason: {type: string}
    JobPage:
      type: object
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
        cursor: {type: string, description: Absent behind the last page.}
    Job:
      description: An event with these members too. If its message was deleted, it has only its partition_id and offset beside them, and its id if it has a result.
      allOf:
        - {$ref: "#/components/schemas/Event"}
        - type: object
          required: [state]
          properties:
            state: {$ref: "#/components/schemas/AnyJobState"}
            message_id: {type: string, description: "The id in the form of a UUID, which is the MessageId of SQS."}
            task: {type: string, description: "The name of the task, from the header keptlog-task or from the payload of Celery or Laravel."}
            task_id: {type: string, description: "The id that the framework has given the task."}
            task_args: {type: string, description: "The positional arguments of a Celery task, as the text that its sender has written for logs. It is cut after 2048 characters."}
            task_kwargs: {type: string, description: "The same for its keyword arguments."}
            source_queue: {type: string, description: "The queue that a letter in a dead letter queue comes from."}
            due: {type: string, format: date-time, description: When a scheduled or retrying job comes.}
            reason: {type: string, description: Why it last failed.}
            lease_expired: {type: boolean, description: "Only if true: the job last failed because its lease ran out."}
            source_lease_expired: {type: boolean, description: "Only if true: the headers of this dead letter say that its lease ran out in its source."}
            held_by: {type: integer, format: int64, description: "The offset of the dead or retrying job, in the same partition, that a held job waits for. A last job that waits for its batch has it only if a dead letter holds open jobs of that batch."}
            batch:
              type: object
              description: "Counts the other jobs of a last job's batch. Not in lists, and absent for a finished last job once its group has forgotten some of their ends."
              required: [from_offset, total, done, failed, open]
              properties:
                from_offset: {type: integer, format: int64, description: "The other jobs have the offsets from here up to the last job."}
                total: {type: integer, format: int32}
                done: {type: integer, format: int32}
                failed: {type: integer, format: int32, description: "Dead letters, and jobs that have ended without being done."}
                open: {type: integer, format: int32, description: The jobs for which the last job waits.}
            waits_for: {type: string, enum: [time, backoff, put_off, batch, earlier_job, key_limit, worker], description: "Why the job waits, apart from a pause or a limit of its whole group. This member and the next four are not in lists."}
            waits_behind: {type: integer, format: int64, description: "The offset of the earlier job, in the same partition, that must run first."}
            last_job: {type: integer, format: int64, description: "The offset of the last job of this job's batch, once the group has read that job and until it is finished."}
            open_in_batch: {type: array, items: {type: integer, format: int64}, description: "The offsets of the first 20 open jobs of a last job's batch. Absent if there are none."}
            failed_in_batch: {type: array, items: {type: integer, format: int64}, description: "The same for its failed jobs."}
            skip_reason: {type: string, enum: [gave_way, expired], description: "Only for a job that the server itself has skipped: it gave way to a job of the same name, or it expired before it began."}
            gave_way_to: {type: integer, format: int64, description: "The offset of the job, in the same partition, that has stayed in this job's place. It is kept for the last 10,000 such jobs, or for fewer while memory is short."}
            gave_way_to_id: {type: string, description: "The message_id of that job, unless its message is gone and it has no result."}
            started: {type: string, format: date-time, description: "When a running job was handed out. Absent if that was before a restart or a failover."}
            progress: {description: "The JSON that the worker of a running job has last reported."}
            cancelled: {type: boolean, description: "Only if true: the running job is cancelled."}
            result: {description: "The JSON with which the job was acknowledged. Not in lists and searches."}
            result_error: {type: string, description: "Why the result of a job that is done could not be stored. Not in lists and searches."}
            result_gone: {type: boolean, description: "Only if true: the job's result may have expired or been dropped. Not in lists and searches."}
            user: {type: string, description: "Who has claimed a running job, or has acknowledged a job that is done."}
            ended: {type: string, format: date-time, description: "When a finished job ended. This member, and delivery_count, user, user_agent and address of a finished job, are absent once the server no longer has these details."}
            user_agent: {type: string, description: That of the worker that has acknowledged the job.}
            address: {type: string, description: "That of the worker that has acknowledged the job. Only for its own user, and with read_servers."}
            failures: {type: array, description: "The releases that had a detail, newest first. Not in lists.", items: {$ref: "#/components/schemas/JobFailure"}}
            topic: {type: string, description: "The name of the job's topic. This member and the next four are only in a search."}
            topic_id: {type: integer, format: int32}
            group: {type: string, description: "The name of the job's group."}
            group_id: {type: integer, format: int32}
            queue: {type: string, description: "The name of the queue, if the group is an SQS queue."}
            moved: {type: boolean, description: "Only if true: it is a dead letter that was copied to the dead_letter_topic."}
    NamedJobs:
      type: array
      minItems: 1
      maxItems: 5000
      items:
        type: object
        description: A job by its id, a job by its position, or a range of offsets.
        additionalProperties: false
        properties:
          id: {type: string, description: "The id of the job's message. Without a position, it must be an id that the server has made, or a UUID of version 7. With one, the message there must have this id."}
          partition_id: {type: integer, format: int32, minimum: 0}
          offset: {type: integer, format: int64, minimum: 0}
          count: {type: integer, format: int32, minimum: 1, description: "Names so many jobs from the offset on. If the first has another id, all of them get an error."}
    JobAnswers:
      type: object
      required: [jobs, more]
      properties:
        jobs:
          type: array
          items:
            anyOf:
              - allOf:
                  - {$ref: "#/components/schemas/Job"}
                  - type: object
                    required: [index]
                    properties:
                      index: {type: integer, format: int32, description: "The job's number in the request, from 0. A range counts with each of its jobs."}
              - type: object
                required: [index, error]
                properties:
                  index: {type: integer, format: int32}
                  error:
                    type: object
                    description: The error that a request for this job alone would get.
                    required: [status, code, reason]
                    properties:
                      status: {type: integer, format: int32}
                      code: {type: string}
                      reason: {type: string}
        more: {type: boolean, description: "The reply has ended after about 8 MiB or 3 s. Call again for the jobs that have no answer."}
        failures_incomplete: {type: boolean, description: "Only if true: a broker did not answer, so failures may be missing."}
    JobResults:
      type: array
      maxItems: 1000
      description: The results of some of the acknowledged jobs. The whole body can have 2 MB.
      items:
        type: object
        required: [offset, result]
        additionalProperties: false
        properties:
          offset: {type: integer, format: int64, minimum: 0}
          result: {description: Any JSON of up to 64 KiB and 100 levels.}
    JobChoice:
      type: object
      description: Either jobs, or a filter. With jobs, a state leaves those alone that are in another one. A filter has a state, or for a skip, before or before_offset. The other members narrow it.
      example: {"state": "dead", "dry_run": true}
      properties:
        jobs:
          type: array
          minItems: 1
          maxItems: 1000
          items:
            type: object
            required: [partition_id, offset]
            properties:
              partition_id: {type: integer, format: int32}
              offset: {type: integer, format: int64}
              id: {type: string, description: "The id of the job's message. If the offset now holds another message, the reply is a 404, and no job is changed."}
        state: {$ref: "#/components/schemas/JobState"}
        before: {type: string, description: "The jobs that were sent before now, an RFC 3339 time, or a duration ago. Without a state, jobs for later are left out."}
        before_offset: {type: integer, format: int64, description: "Like before, but the jobs of one partition before this offset."}
        partition_id: {type: integer, format: int32, description: "Limits before to one partition. before_offset needs it if the topic has several."}
        key: {$ref: "#/components/schemas/EventValue"}
        reason: {type: string, description: "A part of the reason, in any case."}
        task: {type: string, description: "The whole name of the jobs' task, with its case."}
        bound: {type: string, description: "The bound of an earlier reply to the same filter. Jobs outside it are left alone."}
        dry_run: {type: boolean, description: Only counts.}
    JobsDecided:
      type: object
      required: [count, more]
      properties:
        count: {type: integer, format: int64}
        more: {type: boolean, description: "The call has ended after 10 s, before the last job. Call again."}
        before: {type: string, description: "The time that the request's before stood for. Send it when you call again."}
        bound: {type: string, description: "Stands for the jobs that a dry run has counted, or for those that a call with more has not reached. Send it with the same filter."}
    ClaimReceipt:
      type: object
      required: [partition_id, messages, durability, stored_in, copies]
      properties:
        partition_id: {type: integer, format: int32}
        messages: {type: integer, format: int32, description: How many messages the call was about.}
        stored_offset: {type: [integer, "null"], format: int64, description: The group's last offset with no unfinished message before it.}
        lease_ms: {type: integer, format: int64, description: Only after an extension.}
        cancelled: {type: array, items: {type: integer, format: int64}, description: "Only after an extension, if jobs of the claim are cancelled: their offsets. Stop and release them."}
        durability: {type: string, enum: [replicated, persisted]}
        stored_in: {type: string, enum: [page_cache, stable_storage, ack_quorum]}
        copies: {type: integer, format: int32}
        ledger_id: {type: integer, format: int64, description: Only in a cluster.}
        entry_id: {type: integer, format: int64, description: Only in a cluster.}
    EventPage:
      type: object
      required: [events]
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        gaps: {type: array, items: {$ref: "#/components/schemas/EventGap"}}
        cursor: {type: string, description: Continues behind this reply.}
    Event:
      type: object
      description: It has exactly one of data, text and base64. When it is sent, partition_id, offset, time and job_options are ignored.
      properties:
        partition_id: {type: integer, format: int32, example: 0}
        offset: {type: integer, format: int64, example: 7}
        id: {type: string, example: "42", description: The message id as a decimal number.}
        time: {type: string, format: date-time, description: Time of the append.}
        deliver_at: {type: string, format: date-time, description: No group gets the event before this time.}
        task: {type: string, description: "The name of the task that the event calls. A read shows it as the header keptlog-task."}
        deliver_after: {type: string, description: "Only in a send: a duration from now, in place of deliver_at."}
        expires: {type: string, description: "Only in a send: like the parameter of this name."}
        unique: {type: string, description: "Only in a send: like the parameter of this name."}
        replace: {type: string, description: "Only in a send: like the parameter of this name."}
        job_options:
          type: object
          description: The options with which the job was sent. A copy of the event has none.
          properties:
            expires: {type: string, example: 10m}
            unique: {type: string, example: doc-7}
            replace: {type: string}
            batch_jobs: {type: integer, format: int32, description: "Only for the last job of a batch: the number of its other jobs, which have the offsets before it."}
        key: {$ref: "#/components/schemas/EventValue"}
        content_type: {type: string, example: application/json}
        headers: {type: object}
        other_headers:
          type: array
          description: Headers whose name is repeated or is not UTF-8.
          items:
            type: object
            properties: {name: {$ref: "#/components/schemas/EventValue"}, value: {$ref: "#/components/schemas/EventValue"}}
        data: {description: "The payload, if it is valid JSON and has a JSON content type."}
        text: {type: string, description: Any other payload in UTF-8.}
        base64: {type: string, format: byte, description: Any other payload.}
        delivery_count: {type: integer, format: int32, description: "Only in a claim or a job: how often the event was delivered, including this time."}
    EventValue:
      description: Text, or an object for bytes that are not UTF-8. At most 8192 bytes.
      oneOf:
        - {type: string, example: c4}
        - {type: object, required: [base64], properties: {base64: {type: string, format: byte}}}
    EventGap:
      type: object
      description: Events that the reader expected and that no longer exist.
      properties:
        partition_id: {type: integer, format: int32}
        from_offset: {type: integer, format: int64}
        to_offset: {type: integer, format: int64, description: "Exclusive. 0 after purge and partition_deleted, where nobody knows."}
        reason: {type: string, enum: [retention, deletion, recovery, damage, purge, partition_deleted]}
    PolledMessages:
      type: object
      description: Consecutive messages of one partition.
      properties:
        partition_id: {type: integer, format: int32, example: 0}
        current_offset:
          type: integer
          format: uint64
          minimum: 0
          example: 41
          description: Offset of the newest visible message, or 0 when there is none.
        count: {type: integer, format: int32, example: 1}
        messages: {type: array, items: {$ref: "#/components/schemas/PolledMessage"}}
        epoch:
          type: integer
          format: uint64
          minimum: 0
          example: 7
          description: Epoch of the partition. Send it with the next poll to learn whether a recovery has removed messages.
        context: {$ref: "#/components/schemas/PartitionContext"}
        gap:
          description: Only when the requested start is no longer available.
          oneOf:
            - {$ref: "#/components/schemas/Gap"}
            - {type: "null"}
    Gap:
      type: object
      properties:
        from_offset: {type: integer, format: uint64, minimum: 0, example: 0}
        to_offset: {type: integer, format: uint64, minimum: 0, example: 40, description: "Exclusive: reading continues here."}
        reason: {type: string, example: retention, description: "retention, deletion, recovery or damage."}
    PolledMessage:
      type: object
      properties:
        header: {$ref: "#/components/schemas/MessageHeader"}
        payload: {type: string, format: byte, example: aGVsbG8=, description: Base64.}
        user_headers:
          type: array
          description: As they were sent. An event shows those of its headers that fit. [] when there are none.
          items: {$ref: "#/components/schemas/UserHeader"}
        key: {type: string, format: byte, example: YzQ=, description: "Base64. Absent if the message has no key."}
        event: {type: object, description: Only on request. The message as an Event without its payload.}
    MessageHeader:
      type: object
      properties:
        checksum: {type: integer, format: uint64, minimum: 0}
        id: {type: integer, format: uint128, example: 7, description: Up to 2^128 − 1.}
        offset: {type: integer, format: uint64, minimum: 0, example: 41}
        timestamp:
          type: integer
          format: uint64
          minimum: 0
          example: 1796032800000000
          description: Time of the append, in microseconds since the epoch.
        origin_timestamp: {type: integer, format: uint64, minimum: 0, example: 1796032800000000}
        user_headers_length: {type: integer, format: int32, example: 0}
        payload_length: {type: integer, format: int32, example: 5}
        reserved: {type: integer, format: int32, example: 0}
    UserHeader:
      type: object
      properties: {key: {$ref: "#/components/schemas/HeaderPart"}, value: {$ref: "#/components/schemas/HeaderPart"}}
    HeaderPart:
      type: object
      properties:
        kind: {type: string, example: string, description: "raw, string, bool, int8 … int128, uint8 … uint128, float32, float64."}
        value: {type: string, format: byte, example: ZXU=, description: "Base64, 1 to 255 bytes."}
    SendMessages:
      type: object
      example:
        partitioning: {kind: balanced, value: ""}
        messages:
          - {payload: aGVsbG8=}
          - {id: 7, payload: d29ybGQ=}
      description: Messages for one partition. Unknown members are refused here. Inside a message they get a Keptlog-Warning, unless they ask for a setting.
      properties:
        partitioning: {$ref: "#/components/schemas/Partitioning"}
        messages: {type: array, items: {$ref: "#/components/schemas/Message"}}
        context:
          description: >-
            Only with partitioning partition_id: the incarnation of the partition that the messages are for. If it is no longer the present
            one, nothing is stored, and the error is history_unavailable.
          oneOf:
            - {$ref: "#/components/schemas/PartitionContext"}
            - {type: "null"}
    Message:
      type: object
      properties:
        id:
          type: [integer, string, "null"]
          example: 7
          description: >-
            Up to 2^128 − 1: a number, a decimal string, 32 hex digits or a UUID. If it is absent or 0, the server assigns one.
        payload: {type: string, format: byte, example: aGVsbG8=, description: Base64; must not be empty.}
        user_headers: {type: [array, "null"], items: {$ref: "#/components/schemas/UserHeader"}}
    Partitioning:
      type: object
      properties:
        kind: {type: string, example: balanced, description: "balanced, partition_id or messages_key."}
        value:
          type: string
          format: byte
          description: Base64. Empty for balanced, 4 bytes (little-endian) for partition_id, 1 to 255 bytes for messages_key.
    Confirmations:
      type: object
      description: Where the messages were stored, and how durable they are.
      properties:
        confirmations: {type: array, items: {$ref: "#/components/schemas/Confirmation"}}
        message_id: {type: [string, "null"], format: uuid, description: "Only for a request with a single event: the same id as in its confirmation."}
        message_ids:
          type: array
          description: "Only with ids: each event's id, in the order of the request. A repeat has null for an event that is gone."
          items: {type: [string, "null"], format: uuid}
        partition_ids: {type: array, description: "Only with ids: each event's partition.", items: {type: integer, format: int32}}
        offsets: {type: array, description: "Only with ids: each event's offset.", items: {type: integer, format: int64}}
        cancelled: {type: array, description: "Only for a repeat with group: the indexes of the events whose jobs were cancelled, if there are any.", items: {type: integer, format: int32}}
        stored_lines:
          type: [integer, "null"]
          format: int64
          example: 100000
          description: "Only for lines and CSV: the number of lines or records stored, counted from the first. After an error, some later ones may be stored too."
    Confirmation:
      type: object
      description: Where the messages are and which failures they survive (the receipt).
      properties:
        stream_id: {type: integer, format: int32, example: 0}
        topic_id: {type: integer, format: int32, example: 0}
        partition_id: {type: integer, format: int32, example: 2}
        base_offset: {type: integer, format: uint64, minimum: 0, example: 40}
        end_offset:
          type: integer
          format: uint64
          minimum: 0
          example: 42
          description: >-
            Exclusive. For an idempotent producer, the range can be longer than the request, and then contains its messages among others.
            It can also be shorter: then it contains the last messages, and the ones before were stored earlier.
        durability: {type: string, example: persisted, description: "The durability reached: replicated, persisted or archived."}
        stored_in: {type: string, example: stable_storage, description: "page_cache, stable_storage or ack_quorum."}
        copies: {type: integer, format: int32, example: 1, description: Number of proven copies.}
        epoch:
          type: integer
          format: uint64
          minimum: 0
          example: 7
          description: Epoch of the server that wrote them; it increases with each start.
        persisted_end_offset:
          type: integer
          format: uint64
          minimum: 0
          example: 42
          description: Everything in the partition before it is on stable storage.
        archived_end_offset:
          type: [integer, "null"]
          format: uint64
          minimum: 0
          description: Only on a server with an archive. Everything in the partition before it is there too.
        message_id:
          type: [string, "null"]
          format: uuid
          description: Only for a request with a single event. A repeat has the id of the stored event, or none if that event is gone.
        time: {type: string, format: date-time, description: "Only for a single event or with ids: the time of the append. A repeat lacks it if its events are gone."}
        ledger_id: {type: [integer, "null"], format: int64, description: Only in a cluster.}
        entry_id: {type: [integer, "null"], format: int64, description: Only in a cluster.}
  responses:
    Refused400: {description: "The request is not valid, or not possible. Nothing was changed."}
    Refused401: {description: The credentials are missing or not valid.}
    Refused403: {description: The user lacks the permission. Says nothing about whether the resource exists.}
    Refused404: {description: The resource does not exist.}
    Refused406: {description: The reply is not available in any format that the Accept header allows.}
    Refused408: {description: The request body did not arrive in time. Nothing was changed.}
    Refused409: {description: The producer's sequence or epoch is not the expected one. Nothing was stored.}
    Refused412: {description: "Available only in a cluster, or not possible in its current state."}
    Refused413: {description: The request body is too large. Nothing was changed.}
    Refused415: {description: The content type is not supported.}
    Refused429: {description: Too many requests; retry after the time in Retry-After.}
    Refused500: {description: "An fsync failed and the outcome is unknown, or the requested data is damaged."}
    Refused503:
      description: >-
        Temporarily unavailable: the server is busy or shutting down, the partition is fenced, or there is no quorum. Nothing was changed.
    Refused504: {description: Timed out. It is unknown whether the change was made. After archive_timeout the messages are stored.}
    Refused507: {description: The disk is full; nothing was changed.}
