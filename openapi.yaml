openapi: 3.1.0
info:
  description: "Keptlog is a job queue and event log over HTTP. Every receipt says\
    \ which failures the write survives. Readers go through a topic in order, and\
    \ the workers of a group share its messages as jobs, with leases, retries and\
    \ dead letters. The API includes Apache Iggy's HTTP API. Clients of Amazon SQS\
    \ and SNS use the same port, with their own protocols, which this page does not\
    \ list. To try the examples, log in with \"Authorize\", and create the stream\
    \ and the topic. Then send a message, poll it, and store the consumer's offset.\
    \ The next poll continues after that offset. To run the message as a job, create\
    \ a consumer group and claim it. If a request has a member, query parameter or\
    \ Keptlog-* header that its path does not read, the reply has a Keptlog-Warning\
    \ header. If that extra plainly asks for something other than what would take\
    \ effect, the reply is a 400 instead. This page rounds numbers above 2^53 in responses,\
    \ such as message IDs; curl and the console show all digits."
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
  title: Keptlog
  version: "1"
servers:
- url: /
security:
- bearer: []
- basic: []
tags:
- description: A stream groups topics.
  name: Streams
- description: A topic stores messages and defines their durability.
  name: Topics
- description: Send anything and read it from all partitions at once.
  name: Events
- description: Send and read the same messages as Iggy's clients do.
  name: Messages
- description: Secret URLs for webhooks and web pages.
  name: Inboxes and read links
- description: Jobs that the server makes at set times.
  name: Schedules
- description: Store how far a consumer has read.
  name: Consumer offsets
- description: Share work among several programs and see their lag.
  name: Consumer groups
- description: Workers of a group take messages on a lease and acknowledge them.
  name: Claims
- description: Create the queues that SQS clients use.
  name: Queues
- description: Each partition is one ordered log.
  name: Partitions
- description: See what is at risk and what recovery has found.
  name: Durability
- description: Start and end sessions. Put your own credentials into these examples.
  name: Login
- description: Manage users and their permissions.
  name: Users
- description: Applications use them instead of a password.
  name: Personal access tokens
- description: SQS clients sign their requests with them.
  name: Access keys
- description: Statistics and diagnostics of the server.
  name: System
- description: Available only in a cluster.
  name: Cluster
paths:
  /access-keys:
    get:
      description: Expired keys are listed until they are deleted.
      operationId: listAccessKeys
      parameters:
      - description: Lists the keys of all users whom you may change. Needs manage_users.
        in: query
        name: all
        required: false
        schema:
          type: boolean
          default: false
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/AccessKeyInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List your own access keys
      tags:
      - Access keys
    post:
      description: "Needs any permission in the stream. SQS clients sign their requests\
        \ with the key, which has your permissions in that stream alone. The secret\
        \ is shown only in this reply. A key that is created with a personal access\
        \ token expires with that token."
      operationId: createAccessKey
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateAccessKey"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AccessKeyInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "stream_id_not_found: there is no such stream. resource_not_found:\
            \ there is no such user."
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "access_key_name_already_exists: the user has a key with this\
            \ name."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create an access key
      tags:
      - Access keys
  /access-keys/{name}:
    delete:
      description: The key stops working at once.
      operationId: deleteAccessKey
      parameters:
      - example: web
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete an access key
      tags:
      - Access keys
  /admin/v2/namespaces/{tenant}/{namespace}/persistence:
    get:
      description: Needs read_stream. The tenant is public; the namespace is the stream.
      operationId: getPersistence
      parameters:
      - example: public
        in: path
        name: tenant
        required: true
        schema:
          type: string
      - example: orders
        in: path
        name: namespace
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PersistencePolicies"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get the quorums of a stream (Pulsar's admin path)
      tags:
      - Cluster
    post:
      description: Needs manage_stream. Applies to each partition from its next ledger
        on.
      operationId: setPersistence
      parameters:
      - example: public
        in: path
        name: tenant
        required: true
        schema:
          type: string
      - example: orders
        in: path
        name: namespace
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/PersistencePolicies"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Set the quorums of a stream (Pulsar's admin path)
      tags:
      - Cluster
    delete:
      description: Needs manage_stream. The stream inherits the server's default again.
      operationId: removePersistence
      parameters:
      - example: public
        in: path
        name: tenant
        required: true
        schema:
          type: string
      - example: orders
        in: path
        name: namespace
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Remove the quorums of a stream (Pulsar's admin path)
      tags:
      - Cluster
  /archive:
    get:
      description: "Needs read_servers. The oldest moment is read from the archive,\
        \ at most once a minute."
      operationId: getArchive
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ArchiveOverview"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: "Show the archive's state, and the moments that can be restored"
      tags:
      - Durability
  /attention:
    get:
      description: "Needs read_servers. Covers the storage of the server that answers,\
        \ the archive, the cluster, and the groups for which the caller has read_topic."
      operationId: getAttention
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AttentionReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List what needs attention
      tags:
      - System
  /bookies:
    get:
      description: "Needs read_servers. The metrics are a few seconds old. Without\
        \ ZooKeeper, the broker answers with the list that it knew last, and with\
        \ the warning bookies_outdated."
      operationId: listBookies
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/BookieReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the bookies
      tags:
      - Cluster
  /bookies/{bookie_id}:
    delete:
      description: "Needs manage_servers. Moves its copies to other bookies for some\
        \ seconds, and keeps new ledgers away from it for five minutes. Repeat the\
        \ request while the answer is 202, and stop the bookie when the state is empty.\
        \ Answers 412 if the removal is not safe. A node can also be given by its\
        \ name."
      operationId: removeBookie
      parameters:
      - example: 10.0.0.1:3181
        in: path
        name: bookie_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RemovalReply"
          description: The bookie is removed.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "202":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RemovalReply"
          description: The removal needs another request.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Remove a bookie, or a node that does not run ZooKeeper"
      tags:
      - Cluster
  /bookies/{bookie_id}/decommission-check:
    get:
      description: Needs read_servers. Based on the metadata of all ledgers and the
        bookies that are alive now.
      operationId: checkDecommission
      parameters:
      - example: 10.0.0.1:3181
        in: path
        name: bookie_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DecommissionReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Check whether a bookie can be removed
      tags:
      - Cluster
  /bookies/{bookie_id}/rack:
    put:
      description: Needs manage_servers. New ledgers are spread over racks according
        to keptlog.cluster.min-racks-per-write-quorum. The rack is stored where Pulsar
        stores it (/bookies).
      operationId: setBookieRack
      parameters:
      - example: 10.0.0.1:3181
        in: path
        name: bookie_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/RackRequest"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Set a bookie's rack
      tags:
      - Cluster
  /calls:
    post:
      description: "Carries up to 64 calls that send events, claim, report outcomes,\
        \ or acknowledge, extend or release a claim, for any topics and groups. They\
        \ run in parallel, and each has the permissions, limits and answer of a request\
        \ of its own. docs/formats.md describes both bodies."
      operationId: makeCalls
      requestBody:
        content:
          application/vnd.keptlog.calls:
            example: |
              /streams/orders/topics/events/events 5
              Content-Type: text/plain

              hello
            schema:
              type: string
        description: "For each call, a line with its path and the length of its body,\
          \ its headers, an empty line, and its body. At most 2 MiB."
        required: true
      responses:
        "200":
          content:
            application/vnd.keptlog.calls:
              schema:
                type: string
                format: binary
          description: "The answers, as they become ready. Each has a line with the\
            \ index of its call, its status, the length of its body and the milliseconds\
            \ that it took, then its headers, an empty line, and its body. A call\
            \ without an answer may have been carried out."
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Make several calls in one request
      tags:
      - Events
  /clients:
    get:
      description: Needs read_servers. A client is a user at an address that made
        a request in the last five minutes.
      operationId: listClients
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/ClientReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the clients
      tags:
      - System
  /clients/{client_id}:
    get:
      description: Needs read_servers.
      operationId: getClient
      parameters:
      - example: 1
        in: path
        name: client_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClientReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a client
      tags:
      - System
  /cluster/metadata:
    get:
      description: Available to every user.
      operationId: getClusterMetadata
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClusterReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the nodes of the cluster
      tags:
      - System
  /cluster/partitions:
    get:
      description: "Needs read_servers. Counts all partitions of the cluster by broker,\
        \ and lists up to 1000 of them."
      operationId: listPartitionOwners
      parameters:
      - description: List only the partitions of this broker.
        example: broker-1
        in: query
        name: broker
        required: false
        schema:
          type:
          - string
          - "null"
      - description: List only partitions that no live broker owns.
        example: true
        in: query
        name: without_owner
        required: false
        schema:
          type: boolean
          default: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OwnersReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the partitions and their owners
      tags:
      - Cluster
  /cluster/status:
    get:
      description: "Needs read_servers. Asks all brokers, and lists every configured\
        \ node, also one that is down."
      operationId: getClusterStatus
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClusterStatusReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Check whether the cluster could lose a node
      tags:
      - Cluster
  /cluster/zookeeper:
    get:
      description: "Needs read_servers. The servers in this broker's metadata-uri,\
        \ as they answered it a few seconds ago."
      operationId: listZooKeeperServers
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/ZooKeeperReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the ZooKeeper servers
      tags:
      - Cluster
  /consumer-groups:
    get:
      description: Lists the groups of the topics for which the caller has read_topic
        or manage_jobs.
      operationId: listAllConsumerGroups
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AllGroupsReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the groups of all topics
      tags:
      - Consumer groups
  /consumer-groups/rates:
    get:
      description: "Adds up the first 1,000 groups of the topics for which the caller\
        \ has read_topic or manage_jobs."
      operationId: getAllGroupRates
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RatesReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Count all groups' done and failed jobs of the last hour
      tags:
      - Consumer groups
  /definitions:
    get:
      description: "Has the topics that you may read and the users whom you may change,\
        \ without secrets."
      operationId: exportDefinitions
      parameters:
      - description: The format of the text.
        in: query
        name: format
        required: false
        schema:
          type: string
          default: yaml
          enum:
          - yaml
          - json
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ExportedDefinitions"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Export the definitions
      tags:
      - Definitions
    post:
      description: Needs the permissions for each change. Makes all changes or none.
        What an earlier version of the file has declared and this one drops is reset
        or switched off. Only tokens and keys are deleted. An error names the line.
      operationId: applyDefinitions
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ApplyDefinitions"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DefinitionsOutcome"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          $ref: "#/components/responses/Refused409"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Apply a definitions file
      tags:
      - Definitions
  /durability:
    get:
      description: Needs read_servers. Probes the disk again when the last probe is
        more than a minute old.
      operationId: getServerDurability
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ServerDurability"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: "Show whether the disk honours fsync, and what is at risk on the whole\
        \ server"
      tags:
      - Durability
  /identities/explain:
    post:
      description: Needs read_users. Changes nothing.
      operationId: explainToken
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TokenRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TokenExplanation"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Explain why the token of an outside issuer is accepted or refused
      tags:
      - Login
  /inboxes/{secret}:
    get:
      description: "Needs no credentials. With a query or a body, it works like POST.\
        \ Otherwise it stores nothing, and neither do HEAD and the OPTIONS handshake\
        \ of CloudEvents. In the example, replace the secret by that of an inbox."
      operationId: testInbox
      parameters:
      - example: the-end-of-the-url
        in: path
        name: secret
        required: true
        schema:
          type: string
      responses:
        "200":
          description: "The inbox exists, and the reply has no body. For a repeated\
            \ event, the reply is the first receipt."
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "201":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: The event was stored.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      security: []
      summary: "Test an inbox's URL, or send an event in a query"
      tags:
      - Inboxes and read links
    post:
      description: "Needs no credentials. The inbox's settings decide how the body\
        \ becomes events. A query, and a path below this URL, change nothing: they\
        \ are stored as the events' headers keptlog-query and keptlog-path. In the\
        \ example, replace the secret by that of an inbox."
      operationId: postToInbox
      parameters:
      - example: the-end-of-the-url
        in: path
        name: secret
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/cloudevents-batch+json:
            example:
            - data:
                order: 1039
              id: "1"
              source: /shop
              specversion: "1.0"
              type: order.paid
            - data:
                order: 1039
              id: "2"
              source: /shop
              specversion: "1.0"
              type: order.sent
            schema:
              type: array
              items: {}
          application/json:
            example:
              customer:
                id: c4
              order: 1039
            schema:
              description: One event.
              example:
                customer:
                  id: c4
                order: 1039
          application/octet-stream:
            schema:
              type: string
              format: binary
          application/x-ndjson:
            example: |
              {"level": "info", "host": "a"}
              {"level": "warn", "host": "b"}
            schema:
              type: string
          text/plain:
            example: The backup has finished.
            schema:
              type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: "A repeat, by the inbox's id_from. Nothing was stored, and\
            \ the reply is the first receipt."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "201":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: Stored with the topic's durability.
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      security: []
      summary: Send events to an inbox
      tags:
      - Inboxes and read links
    put:
      description: "The same as POST. In the example, replace the secret by that of\
        \ an inbox."
      operationId: putToInbox
      parameters:
      - example: the-end-of-the-url
        in: path
        name: secret
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/cloudevents-batch+json:
            example:
            - data:
                order: 1039
              id: "1"
              source: /shop
              specversion: "1.0"
              type: order.paid
            - data:
                order: 1039
              id: "2"
              source: /shop
              specversion: "1.0"
              type: order.sent
            schema:
              type: array
              items: {}
          application/json:
            example:
              customer:
                id: c4
              order: 1039
            schema:
              description: One event.
              example:
                customer:
                  id: c4
                order: 1039
          application/octet-stream:
            schema:
              type: string
              format: binary
          application/x-ndjson:
            example: |
              {"level": "info", "host": "a"}
              {"level": "warn", "host": "b"}
            schema:
              type: string
          text/plain:
            example: The backup has finished.
            schema:
              type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: "A repeat, by the inbox's id_from. Nothing was stored, and\
            \ the reply is the first receipt."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "201":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: Stored with the topic's durability.
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      security: []
      summary: Send events to an inbox with PUT
      tags:
      - Inboxes and read links
  /metrics:
    get:
      description: Available to every user.
      operationId: getMetrics
      responses:
        "200":
          content:
            application/openmetrics-text;version=1.0.0;charset=utf-8:
              schema:
                type: string
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get counters as OpenMetrics text
      tags:
      - System
  /options/{scope}:
    get:
      description: "The scope is topic, stream or user. Available to every user."
      operationId: listOptions
      parameters:
      - example: topic
        in: path
        name: scope
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/OptionSpecReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the options that can be set on creation
      tags:
      - System
  /personal-access-tokens:
    get:
      description: Expired tokens are listed until they are deleted.
      operationId: listPersonalAccessTokens
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/TokenInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List your own tokens
      tags:
      - Personal access tokens
    post:
      description: "The token is shown only in this reply. Send it as a bearer token,\
        \ or use it to log in. A token that is created with another personal access\
        \ token expires no later than that one."
      operationId: createPersonalAccessToken
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateTokenRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RawToken"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "resource_not_found: there is no such user."
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a token
      tags:
      - Personal access tokens
  /personal-access-tokens/login:
    post:
      description: "Returns an access token that is valid for one hour, even if the\
        \ personal access token expires earlier. Deleting the personal access token\
        \ revokes it. In the example, replace YOUR_TOKEN with the token that POST\
        \ /personal-access-tokens returned."
      operationId: loginWithPersonalAccessToken
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TokenRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/IdentityInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      security: []
      summary: Log in with a personal access token
      tags:
      - Login
  /personal-access-tokens/{name}:
    delete:
      operationId: deletePersonalAccessToken
      parameters:
      - example: build
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a token
      tags:
      - Personal access tokens
  /ping:
    get:
      description: Public.
      operationId: ping
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "406":
          $ref: "#/components/responses/Refused406"
      security: []
      summary: Check that the server answers
      tags:
      - System
  /read-links/{secret}:
    get:
      description: "Needs no credentials, and works from any origin. Otherwise it\
        \ is the same as reading the events of the link's topic. In the example, replace\
        \ the secret by that of a read link."
      operationId: readByLink
      parameters:
      - example: the-end-of-the-url
        in: path
        name: secret
        required: true
        schema:
          type: string
      - description: "Where to begin without a cursor: first (default), now, an RFC\
          \ 3339 time, or a duration ago such as 15m."
        in: query
        name: from
        schema:
          type: string
      - description: Continue behind the reply that gave it.
        in: query
        name: cursor
        schema:
          type: string
      - description: "Events in the reply, or in one batch of an event stream. Default\
          \ 100; at most 100000 are returned."
        in: query
        name: limit
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "How long to wait if there is nothing, with its unit; at most\
          \ 60s."
        example: 200ms
        in: query
        name: wait
        schema:
          type: string
      - description: Only this partition. Needed for topics with more than 256.
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: persisted returns only events that survive a power failure.
        in: query
        name: visibility
        schema:
          type: string
          enum:
          - topic
          - persisted
      - description: base64 gives the exact bytes of every payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      - description: A cursor. It takes precedence over the query. Polyfills of EventSource
          may send it as the parameter lastEventId or evs_last_event_id instead.
        in: header
        name: Last-Event-ID
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/EventPage"
            application/vnd.keptlog.records:
              schema:
                type: string
                format: binary
                description: The binary form of docs/formats.md.
            application/x-ndjson:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
          description: The events; the list may be empty.
          headers:
            Keptlog-Cursor:
              $ref: "#/components/headers/Keptlog-Cursor"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      security: []
      summary: Read events through a read link
      tags:
      - Inboxes and read links
  /recovery:
    get:
      description: "Needs read_servers. What recovery found and did, oldest first.\
        \ Reports survive restarts."
      operationId: listRecoveryReports
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/RecoveryReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the recovery reports
      tags:
      - Durability
  /recovery/{report_id}/resolve:
    post:
      description: "Needs manage_servers. The report stays in the list, but no longer\
        \ counts as open. Can be repeated. In the example, replace 3 with an id from\
        \ GET /recovery. A server that has never found damage has no reports."
      operationId: resolveRecoveryReport
      parameters:
      - example: 3
        in: path
        name: report_id
        required: true
        schema:
          type: integer
          format: int64
          maximum: 9223372036854775807
          minimum: 0
      - description: true also deletes the data that recovery moved to quarantine.
        in: query
        name: delete_quarantined
        required: false
        schema:
          type: boolean
          default: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RecoveryReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Mark a recovery report as resolved
      tags:
      - Durability
  /schedules:
    get:
      description: "Lists the schedules of the topics for which the caller has read_topic,\
        \ poll_messages or manage_jobs."
      operationId: listAllSchedules
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AllSchedules"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the schedules of all topics
      tags:
      - Schedules
  /sign-in:
    get:
      description: "Has the issuers with a console-client-id, for the console's login\
        \ page and for keptlog login."
      operationId: listSignInIssuers
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/SignInIssuer"
          description: OK
          headers:
            Keptlog-Development:
              $ref: "#/components/headers/Keptlog-Development"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "406":
          $ref: "#/components/responses/Refused406"
      security: []
      summary: List the issuers at which people can sign in
      tags:
      - Login
  /signing-key/rotate:
    post:
      description: "Needs manage_servers. Ends all sessions, also the caller's, and\
        \ all read links. Passwords, personal access tokens, access keys and inboxes\
        \ keep working. A cluster also replaces the key with which its brokers call\
        \ each other."
      operationId: rotateSigningKey
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Replace the key that signs sessions and read links
      tags:
      - Login
  /snapshot:
    post:
      description: "Needs read_servers. A zip file with the settings (without secrets),\
        \ the latest log lines, recovery reports, threads, and the names and sizes\
        \ of files. It contains no messages."
      operationId: takeSnapshot
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SnapshotRequest"
        required: true
      responses:
        "200":
          content:
            application/zip:
              schema:
                type: string
                format: binary
          description: The snapshot.
          headers:
            Content-Disposition:
              $ref: "#/components/headers/Content-Disposition"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Take a snapshot for troubleshooting
      tags:
      - System
  /stats:
    get:
      description: Needs read_servers.
      operationId: getStats
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/StatsReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get server statistics
      tags:
      - System
  /stats/history:
    get:
      description: "Needs read_servers. One value for every five seconds, oldest first.\
        \ The values are in memory only, so they begin with the server's start. In\
        \ a cluster, each broker has its own."
      operationId: getStatsHistory
      parameters:
      - description: "Only values after this time, in seconds since 1970."
        example: 0
        in: query
        name: after
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/StatsHistoryReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get the server's throughput and latencies of the last hour
      tags:
      - System
  /streams:
    get:
      description: Needs read_streams.
      operationId: listStreams
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/StreamReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List all streams
      tags:
      - Streams
    post:
      description: Needs manage_streams. The stream is on stable storage when the
        reply arrives. Its id is never reused.
      operationId: createStream
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/StreamRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/StreamDetailsReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a stream
      tags:
      - Streams
  /streams/{stream_id}:
    get:
      description: Needs read_stream.
      operationId: getStream
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/StreamDetailsReply"
          description: OK
          headers:
            Keptlog-Purge-Tag:
              $ref: "#/components/headers/Keptlog-Purge-Tag"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a stream by id or name
      tags:
      - Streams
    put:
      description: Needs manage_stream. Absent members stay unchanged; reset returns
        options to the server's default.
      operationId: updateStream
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/UpdateStream"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Change a stream's name or options
      tags:
      - Streams
    delete:
      description: Needs manage_stream. The deletion is on stable storage when the
        reply arrives; disk space is freed in the background.
      operationId: deleteStream
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a stream with all its topics
      tags:
      - Streams
  /streams/{stream_id}/jobs:
    get:
      description: "Needs any permission on the stream, and searches the topics whose\
        \ jobs you may see. The reply has one job for each group that was given the\
        \ message, including dead letters and the copies of SNS. An id that the server\
        \ has made is usually found at once. For a key or any other id, the server\
        \ reads the messages in pages of about two seconds, beginning with the most\
        \ recent ones."
      operationId: findJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - description: "Give this or key. The id of a message, of a task of Celery or\
          \ Laravel, or the one that Publish has returned. If a longer text has one\
          \ UUID inside it, the search looks for both."
        example: 01a3f2c4-9b10-4003-8d5e-2f6a7c1e90b4
        in: query
        name: id
        schema:
          type: string
          minLength: 1
      - description: "The whole key of the messages, exactly as it was sent. In SQS,\
          \ that is the MessageGroupId."
        in: query
        name: key
        schema:
          type: string
          minLength: 1
      - description: "With false, the server only follows the time in an id that it\
          \ has made. The reply then has no copies and no cursor, and is never complete."
        in: query
        name: scan
        schema:
          type: boolean
          default: true
      - description: That of the previous page.
        in: query
        name: cursor
        schema:
          type: string
      - description: base64 gives the exact bytes of every payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobSearch"
          description: The jobs that this page has found. It can be empty and still
            have a cursor.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Find the jobs that have an id or a key
      tags:
      - Claims
  /streams/{stream_id}/purge:
    delete:
      description: Needs manage_stream. Deletes all messages and stored offsets; offsets
        start at 0 again.
      operationId: purgeStream
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - description: "The Keptlog-Purge-Tag that you have read. If somebody has purged\
          \ since, the request gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete all messages of a stream
      tags:
      - Streams
  /streams/{stream_id}/queues:
    get:
      description: "Lists the queues for whose topics the caller has read_topic or\
        \ manage_jobs, sorted by name."
      operationId: listQueues
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - description: The last name of the previous page.
        in: query
        name: after
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/QueueList"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a stream's queues
      tags:
      - Queues
    post:
      description: "Needs manage_topics; on an existing topic, manage_topic, unless\
        \ the name is subscribed to an SNS topic. A new topic has the defaults of\
        \ SQS's CreateQueue."
      operationId: createQueue
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateQueue"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/QueueReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a queue
      tags:
      - Queues
  /streams/{stream_id}/queues/{name}:
    get:
      description: "Needs any permission on its topic. Without read_topic or manage_jobs,\
        \ the reply has only name, url, topic_id, topic_name, durability, dead_letter_queue,\
        \ and the group's id, name, partitions_count, options and paused."
      operationId: getQueue
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/QueueReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a queue by name
      tags:
      - Queues
    delete:
      description: "Needs manage_topic. Also deletes the topic with its messages,\
        \ if that was made for a queue and has no other group."
      operationId: deleteQueue
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a queue
      tags:
      - Queues
  /streams/{stream_id}/queues/{name}/move-tasks:
    get:
      description: "Needs read_topic or manage_jobs. Lists the last ten, including\
        \ those of SQS clients, with the newest first."
      operationId: listMoveTasks
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/MoveTaskList"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a queue's move tasks
      tags:
      - Queues
    post:
      description: "Needs manage_jobs, and send_messages on the sources. Starts a\
        \ move task, which returns each message that the queue has now to its source.\
        \ A queue runs one task at a time. In the example, replace the name by that\
        \ of a dead letter queue."
      operationId: startMoveTask
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/StartMoveTask"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/MoveTaskReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Send a dead letter queue's messages back
      tags:
      - Queues
  /streams/{stream_id}/queues/{name}/move-tasks/{task_id}/cancel:
    post:
      description: "Needs manage_jobs. The task ends after the batch that is under\
        \ way. What it has not moved stays in the queue. In the example, replace the\
        \ id by that of a running task."
      operationId: cancelMoveTask
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: name
        required: true
        schema:
          type: string
      - example: 0b0f6c1e-7c55-4d0b-9d52-3a1f0c9e8d47
        in: path
        name: task_id
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Cancel a move task
      tags:
      - Queues
  /streams/{stream_id}/sns-topics:
    get:
      description: Needs read_topics. They are sorted by name.
      operationId: listSnsTopics
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - description: The last name of the previous page.
        in: query
        name: after
        required: false
        schema:
          type:
          - string
          - "null"
      - description: Lists only the topics that feed this queue.
        in: query
        name: queue
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SnsTopicList"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a stream's SNS topics
      tags:
      - SNS topics
    post:
      description: Needs manage_topics. Repeating the call succeeds.
      operationId: createSnsTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateSnsTopic"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SnsTopicReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create an SNS topic
      tags:
      - SNS topics
  /streams/{stream_id}/sns-topics/{name}:
    get:
      description: Needs read_topics.
      operationId: getSnsTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: news
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SnsTopicReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get an SNS topic with its subscriptions and counts
      tags:
      - SNS topics
    delete:
      description: "Needs manage_topics. Its subscriptions end, and their queues keep\
        \ their messages."
      operationId: deleteSnsTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: news
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete an SNS topic
      tags:
      - SNS topics
  /streams/{stream_id}/sns-topics/{name}/publish:
    post:
      description: Needs send_messages on the whole stream. It answers when every
        matching queue has its copy.
      operationId: publishToSnsTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: news
        in: path
        name: name
        required: true
        schema:
          type: string
      - description: "A retry with the same key and message gets the same id, and\
          \ stores only the missing copies. A FIFO topic uses deduplication_id instead."
        in: header
        name: Idempotency-Key
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/PublishMessage"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PublishReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Publish a message to an SNS topic, or see which subscriptions it matches"
      tags:
      - SNS topics
  /streams/{stream_id}/sns-topics/{name}/subscriptions/{queue}:
    put:
      description: "Needs manage_topics. The queue must exist. If it is subscribed\
        \ already, the given attributes change and the others stay."
      operationId: subscribeQueue
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: news
        in: path
        name: name
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: queue
        required: true
        schema:
          type: string
      - description: "With *, the request only creates, and gets 412 if the name is\
          \ taken."
        in: header
        name: If-None-Match
        required: false
        schema:
          type:
          - string
          - "null"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SubscribeQueue"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SnsTopicReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Subscribe a queue to an SNS topic
      tags:
      - SNS topics
    delete:
      description: Needs manage_topics. The queue keeps its messages.
      operationId: unsubscribeQueue
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: news
        in: path
        name: name
        required: true
        schema:
          type: string
      - example: mails
        in: path
        name: queue
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: End a queue's subscription
      tags:
      - SNS topics
  /streams/{stream_id}/topics:
    get:
      description: "Needs read_topics. As in Iggy, the list is empty if the stream\
        \ does not exist."
      operationId: listTopics
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/TopicReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the topics of a stream
      tags:
      - Topics
    post:
      description: Needs manage_topics. The topic's durability and other storage options
        are set here and cannot be changed later; the reply lists all of them. The
        topic is on stable storage and ready for use when the reply arrives.
      operationId: createTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateTopic"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TopicDetailsReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a topic
      tags:
      - Topics
  /streams/{stream_id}/topics/{topic_id}:
    get:
      description: Needs read_topic or manage_jobs.
      operationId: getTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TopicDetailsReply"
          description: OK
          headers:
            Keptlog-Purge-Tag:
              $ref: "#/components/headers/Keptlog-Purge-Tag"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a topic by id or name
      tags:
      - Topics
    put:
      description: "Needs manage_topic. Absent members stay unchanged; reset returns\
        \ options to their default. An option that can only be set on creation is\
        \ refused, and nothing changes."
      operationId: updateTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/UpdateTopic"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Change a topic's name, expiry or size limit"
      tags:
      - Topics
    delete:
      description: Needs manage_topic. The deletion is on stable storage when the
        reply arrives; disk space is freed in the background.
      operationId: deleteTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a topic
      tags:
      - Topics
  /streams/{stream_id}/topics/{topic_id}/consumer-groups:
    get:
      description: Needs read_topic or manage_jobs.
      operationId: listConsumerGroups
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/GroupReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a topic's consumer groups
      tags:
      - Consumer groups
    post:
      description: "Needs read_topic; with options, manage_topic."
      operationId: createConsumerGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateGroup"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GroupDetailsReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a consumer group
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}:
    get:
      description: "Needs read_topic or manage_jobs. Shows its options, its lag, and\
        \ what holds it up."
      operationId: getConsumerGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GroupDetailsReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a consumer group by id or name
      tags:
      - Consumer groups
    put:
      description: "Needs manage_topic; for paused alone, manage_jobs is enough. Absent\
        \ options stay unchanged. order cannot be changed after the first claim."
      operationId: updateConsumerGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/UpdateGroup"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Change a group's options, pause it or resume it"
      tags:
      - Consumer groups
    delete:
      description: "Needs read_topic; if the group protects its jobs, manage_topic."
      operationId: deleteConsumerGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a consumer group and its offsets
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/blocked/{partition_id}/{offset}/retry:
    post:
      description: "Needs manage_jobs. Its count starts anew. In the example, replace\
        \ partition and offset by one of the group's blocked_messages."
      operationId: retryBlockedMessage
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: offset
        required: true
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: "The id of the job's message. If the offset now holds another\
          \ message, the reply is a 404."
        in: query
        name: id
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClaimReceipt"
          description: The decision is stored as the topic's consumer_offset_durability
            says.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Deliver a blocked message again
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/blocked/{partition_id}/{offset}/skip:
    post:
      description: "Needs manage_jobs. The group goes on without it. In the example,\
        \ replace partition and offset by one of the group's blocked_messages."
      operationId: skipBlockedMessage
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: offset
        required: true
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: "The id of the job's message. If the offset now holds another\
          \ message, the reply is a 404."
        in: query
        name: id
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClaimReceipt"
          description: The decision is stored as the topic's consumer_offset_durability
            says.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Pass a blocked message
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims:
    post:
      description: "Needs poll_messages. Takes messages of one partition on a lease:\
        \ acknowledge them, or they come again. With Accept: application/octet-stream,\
        \ the body is one exact payload and the rest is in headers."
      operationId: claimMessages
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - description: Default 1. More than 1000 counts as 1000.
        example: 10
        in: query
        name: max_messages
        schema:
          type: integer
          format: int32
          minimum: 1
      - description: "Of the payloads, such as 1MiB; the first message is taken whatever\
          \ its size. Default and most: 16MiB."
        in: query
        name: max_bytes
        schema:
          type: string
      - description: "How long to wait for a message, with its unit; at most 60s.\
          \ Default 0."
        example: 200ms
        in: query
        name: wait
        schema:
          type: string
      - description: "1s to 1h. Default: the group's option."
        in: query
        name: lease
        schema:
          type: string
      - description: "Only this partition. Default: all, in turn."
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: base64 gives the exact bytes of every payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      - description: "A claim to acknowledge first, with all its messages that were\
          \ not released; empty for none. If that fails, nothing is claimed."
        in: query
        name: ack
        schema:
          type: string
      - description: "Try this partition first, and the others if it has no work or\
          \ does not exist. Name each partition in turn, or the others may wait."
        in: query
        name: prefer_partition
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "With true, nothing is claimed: the reply is 204 as soon as a\
          \ claim is worth trying, or when the wait is over. Such a request can be\
          \ abandoned at any time."
        in: query
        name: wait_only
        schema:
          type: boolean
      - description: "Instead of max_messages: further messages that the worker may\
          \ never begin. If the lease runs out, the delivery counts for none of them.\
          \ More than 999 counts as 999."
        in: query
        name: prefetch
        schema:
          type: integer
          format: int32
          minimum: 0
      requestBody:
        content:
          application/json:
            schema:
              type: object
              example: {}
              properties:
                results:
                  $ref: "#/components/schemas/JobResults"
        description: "Optional, and JSON whatever its content type says."
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Claim"
            application/octet-stream:
              schema:
                type: string
                format: binary
            application/vnd.keptlog.records:
              schema:
                type: string
                format: binary
                description: The binary form of docs/formats.md.
          description: The claim. The headers that describe it come only with application/octet-stream.
          headers:
            Content-Disposition:
              $ref: "#/components/headers/Content-Disposition"
            Keptlog-Ack:
              $ref: "#/components/headers/Keptlog-Ack"
            Keptlog-Batch:
              $ref: "#/components/headers/Keptlog-Batch"
            Keptlog-Claim-Id:
              $ref: "#/components/headers/Keptlog-Claim-Id"
            Keptlog-Content-Type:
              $ref: "#/components/headers/Keptlog-Content-Type"
            Keptlog-Content-Type-Base64:
              $ref: "#/components/headers/Keptlog-Content-Type-Base64"
            Keptlog-Delivery-Count:
              $ref: "#/components/headers/Keptlog-Delivery-Count"
            Keptlog-Gap:
              $ref: "#/components/headers/Keptlog-Gap"
            Keptlog-Key:
              $ref: "#/components/headers/Keptlog-Key"
            Keptlog-Key-Base64:
              $ref: "#/components/headers/Keptlog-Key-Base64"
            Keptlog-Lease-Expired:
              $ref: "#/components/headers/Keptlog-Lease-Expired"
            Keptlog-Lease-Ms:
              $ref: "#/components/headers/Keptlog-Lease-Ms"
            Keptlog-Offset:
              $ref: "#/components/headers/Keptlog-Offset"
            Keptlog-Order:
              $ref: "#/components/headers/Keptlog-Order"
            Keptlog-Partition:
              $ref: "#/components/headers/Keptlog-Partition"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "204":
          description: "There is nothing to claim, or the group is paused."
          headers:
            Keptlog-Ack:
              $ref: "#/components/headers/Keptlog-Ack"
            Keptlog-Gap:
              $ref: "#/components/headers/Keptlog-Gap"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "claim_expired: the claim in ack has ended, or somebody else\
            \ has its messages. Nothing was changed."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Claim messages
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims/{claim_id}/ack:
    post:
      description: "Needs poll_messages, and the user who made the claim. A group\
        \ with an order accepts only the first messages of each key or partition.\
        \ It is safe to repeat. In the example, replace the claim's id."
      operationId: acknowledgeClaim
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: the-claim_id-of-a-claim
        in: path
        name: claim_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
              example: {}
              properties:
                offsets:
                  type: array
                  description: Some of the claim's messages. Default all.
                  items:
                    type: integer
                    format: int64
                    minimum: 0
                  maxItems: 1000
                results:
                  $ref: "#/components/schemas/JobResults"
        description: "Optional, and JSON whatever its content type says."
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClaimReceipt"
          description: "The messages are acknowledged, as durably as the topic's consumer_offset_durability\
            \ says."
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "claim_expired: the claim has ended, or somebody else has its\
            \ messages. ack_out_of_order: an earlier message of the key is not acknowledged.\
            \ Nothing was changed."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Acknowledge a claim
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims/{claim_id}/extend:
    post:
      description: "Needs poll_messages, and the user who made the claim. The new\
        \ lease counts from now. In the example, replace the claim's id."
      operationId: extendClaim
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: the-claim_id-of-a-claim
        in: path
        name: claim_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
              example:
                lease: 30s
              properties:
                lease:
                  type: string
                  description: "1s to 1h. Default: the claim's lease once more."
                progress:
                  type: array
                  description: "The progress of some of the claim's jobs, which they\
                    \ show while they run."
                  items:
                    type: object
                    additionalProperties: false
                    properties:
                      offset:
                        type: integer
                        format: int64
                        minimum: 0
                      progress:
                        description: Any JSON of up to 1 KiB. Larger progress is dropped
                          with a warning.
                    required:
                    - offset
                    - progress
                  maxItems: 1000
        description: "Optional, and JSON whatever its content type says."
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClaimReceipt"
          description: The lease runs for lease_ms.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "claim_expired: the claim has ended, or somebody else has its\
            \ messages. ack_out_of_order: an earlier message of the key is not acknowledged.\
            \ Nothing was changed."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Extend a claim's lease
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/claims/{claim_id}/release:
    post:
      description: "Needs poll_messages, and the user who made the claim. Later messages\
        \ of the same key go back with the released ones, uncounted. In the example,\
        \ replace the claim's id."
      operationId: releaseClaim
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: the-claim_id-of-a-claim
        in: path
        name: claim_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
              example:
                delay: 5s
                outcome: retry
                reason: the database is down
              properties:
                delay:
                  type: string
                  description: "The pause before the messages come again, with its\
                    \ unit; at most 30d."
                detail:
                  type: string
                  description: "Such as a stack trace, for the job's failures. Of\
                    \ more than 8 KiB, the beginning and the end are kept."
                min_delay:
                  type: string
                  description: "Instead of delay: the pause is the longer of this\
                    \ and the back-off."
                offsets:
                  type: array
                  description: Some of the claim's messages. Default all.
                  items:
                    type: integer
                    format: int64
                    minimum: 0
                  maxItems: 1000
                outcome:
                  type: string
                  description: "retry (default): counted, after the back-off. return:\
                    \ at once, not counted, but the job has begun. unstarted: as return,\
                    \ for a job whose handler has not started. reject: a dead letter\
                    \ now."
                  enum:
                  - retry
                  - return
                  - unstarted
                  - reject
                reason:
                  type: string
                  description: The job keeps its first 255 bytes.
        description: "Optional, and JSON whatever its content type says."
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClaimReceipt"
          description: The messages are released.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "claim_expired: the claim has ended, or somebody else has its\
            \ messages. ack_out_of_order: an earlier message of the key is not acknowledged.\
            \ Nothing was changed."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Give up a claim
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/declare:
    post:
      description: "Needs read_topic, poll_messages or manage_jobs, and a worker needs\
        \ poll_messages. It changes options only with manage_topic, and schedules\
        \ only with manage_jobs and send_messages. It gets 403 if the group lacks\
        \ a declared limit or schedule that the caller may not set."
      operationId: declareGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Declare"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Declared"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Declare a group's options, tasks and schedules"
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs. Unfinished jobs\
        \ come by partition and offset. Ready jobs are listed only with state=ready,\
        \ id, task or exact_task. Finished jobs are listed only with their state,\
        \ such as done, and begin with the newest message."
      operationId: listJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - description: By default all unfinished jobs except the ready ones.
        example: dead
        in: query
        name: state
        schema:
          $ref: "#/components/schemas/AnyJobState"
      - description: Only jobs with this key.
        in: query
        name: key
        schema:
          type: string
      - description: "Only jobs with this id, message_id or task_id. The search reads\
          \ their messages, and a page ends at the first match."
        in: query
        name: id
        schema:
          type: string
          pattern: "^([0-9]{1,39}|[0-9a-fA-F-]{32,36})$"
      - description: "Only jobs whose task contains this, or whose task_id is this,\
          \ in any case. The search reads their messages."
        in: query
        name: task
        schema:
          type: string
      - description: Only jobs of the task with exactly this name. The search reads
          their messages.
        in: query
        name: exact_task
        schema:
          type: string
      - description: "Only jobs whose reason contains this, in any case."
        in: query
        name: reason
        schema:
          type: string
      - description: "A page has at most 1000 jobs, and ends after 16 MiB of payloads."
        in: query
        name: limit
        schema:
          type: integer
          format: int64
          default: 100
          minimum: 1
      - description: That of the previous page.
        in: query
        name: cursor
        schema:
          type: string
      - description: base64 gives the exact bytes of every payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobPage"
          description: "A page. It can be short, or empty, and still have a cursor."
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: List a group's jobs
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/bound:
    get:
      description: "Needs poll_messages or manage_jobs. With this bound, the cancellation\
        \ of a name can arrive late or twice, and still ends no later job."
      operationId: getJobBound
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: object
                properties:
                  bound:
                    type: string
                    description: Pass it on as it is.
                required:
                - bound
          description: The bound.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: Name the jobs that are stored now
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/cancel:
    post:
      description: "Needs poll_messages or manage_jobs. It cancels up to 1000 jobs\
        \ as the call for one job does, with one write for each partition. It is safe\
        \ to repeat."
      operationId: cancelJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              example:
                jobs:
                - offset: 0
                  partition_id: 0
              properties:
                batch:
                  type: boolean
                  default: false
                  description: "With true, the open jobs of each named last job's\
                    \ batch are cancelled too."
                details:
                  type: boolean
                  default: true
                  description: As in a lookup.
                jobs:
                  $ref: "#/components/schemas/NamedJobs"
                payload:
                  type: string
                  description: As in a lookup.
                  enum:
                  - none
                  - base64
              required:
              - jobs
        description: JSON whatever its content type says.
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobAnswers"
          description: "The jobs afterwards, in any order. The decisions are stored\
            \ as the topic's consumer_offset_durability says."
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Cancel many jobs
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/cancel-waiting:
    post:
      description: "Needs poll_messages or manage_jobs. The jobs that were sent with\
        \ this task, and with this name as unique or replace, end as skipped, whatever\
        \ their keys are. Running jobs and dead letters stay as they are. It is safe\
        \ to repeat."
      operationId: cancelWaitingJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              example:
                name: doc-7
                task: reindex
              properties:
                bound:
                  type: string
                  description: The reply to GET .../jobs/bound. The jobs that were
                    sent after that call stay.
                name:
                  type: string
                  maxLength: 255
                  minLength: 1
                task:
                  type: string
                  description: "The whole name of the task. Without it, the call means\
                    \ the jobs that have no task."
              required:
              - name
        description: JSON whatever its content type says.
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                type: object
                properties:
                  count:
                    type: integer
                    format: int64
                    description: The jobs that this call has cancelled.
                required:
                - count
          description: The decision is stored as the topic's consumer_offset_durability
            says.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Cancel the waiting jobs of a name
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/clear-lost:
    post:
      description: "Needs manage_topic. Call it when you have dealt with a loss, to\
        \ end its finding and its alert. No job is changed."
      operationId: clearLostJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClearedReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Set a group's count of lost messages to 0
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/lookup:
    post:
      description: "Needs read_topic, poll_messages or manage_jobs, and changes nothing.\
        \ It takes up to 5000 jobs. Each gets its own answer, so a missing job fails\
        \ no other."
      operationId: lookUpJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              example:
                jobs:
                - count: 2
                  offset: 0
                  partition_id: 0
              properties:
                details:
                  type: boolean
                  default: true
                  description: "false leaves out failures, and the time, deliveries\
                    \ and worker of a finished job. That is much faster."
                follow:
                  type: boolean
                  default: false
                  description: "For a job that gave way, true answers with the job\
                    \ that has stayed in its place, and a wait goes on with that job."
                jobs:
                  $ref: "#/components/schemas/NamedJobs"
                payload:
                  type: string
                  description: "none leaves the payloads out, and base64 gives their\
                    \ exact bytes."
                  enum:
                  - none
                  - base64
                until:
                  type: string
                  description: "Whether the wait ends with the first such job, which\
                    \ is the default, or with the last."
                  enum:
                  - any
                  - all
                wait:
                  type: string
                  description: "Waits up to this long, and at most 60s. Only the jobs\
                    \ that have ended, are dead letters or have an error then get\
                    \ an answer."
              required:
              - jobs
        description: JSON whatever its content type says.
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobAnswers"
          description: "The answers, in any order."
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Show or await many jobs
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/named:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs. Shows the name's\
        \ running job, or else the one that runs next, or else its last one. If none\
        \ is known, the reply is a 404. In the example, replace the name and the task."
      operationId: getNamedJob
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - description: The name that was sent as unique or replace.
        example: doc-7
        in: query
        name: name
        required: true
        schema:
          type: string
      - description: "The whole name of the task. Without it, the call means the jobs\
          \ that have none."
        in: query
        name: task
        schema:
          type: string
      - description: "The key of the jobs. Without it, the call means the jobs that\
          \ have none."
        in: query
        name: key
        schema:
          type: string
      - description: base64 gives the exact bytes of the payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Job"
          description: The job.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Show the job of a name
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/retry:
    post:
      description: "Needs manage_jobs. Dead, retrying and scheduled jobs come now,\
        \ to this group alone. Dead ones begin their count of deliveries anew."
      operationId: retryJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/JobChoice"
        description: JSON whatever its content type says.
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobsDecided"
          description: The decision is stored as the topic's consumer_offset_durability
            says.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Run jobs now
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/skip:
    post:
      description: "Needs manage_jobs; for scheduled jobs, poll_messages is enough.\
        \ Running jobs are left alone."
      operationId: skipJobs
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/JobChoice"
        description: JSON whatever its content type says.
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobsDecided"
          description: The decision is stored as the topic's consumer_offset_durability
            says.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Finish jobs without running them
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/{partition_id}/{offset}:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs. The job can be\
        \ finished or not. If the message is not a job of this group, or no longer\
        \ exists, the reply is a 404 with the reason."
      operationId: getJob
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: offset
        required: true
        schema:
          type: integer
          format: int64
          minimum: 0
      - description: "Waits up to this long, and at most 60s, until the job has ended\
          \ or has become a dead letter. If the time runs out, the reply shows the\
          \ job as it is."
        in: query
        name: wait
        schema:
          type: string
      - description: "For a job that gave way, true shows the job that has stayed\
          \ in its place, and a wait goes on with that job."
        in: query
        name: follow
        schema:
          type: boolean
          default: false
      - description: base64 gives the exact bytes of the payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      - description: "The id of the job's message. If the offset now holds another\
          \ message, the reply is a 404."
        in: query
        name: id
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Job"
          description: The job.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Show what has become of one job
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/{partition_id}/{offset}/cancel:
    post:
      description: "Needs poll_messages or manage_jobs. The job is never handed out\
        \ again. A waiting job ends as skipped. A running job is marked as cancelled,\
        \ and ends as skipped unless its worker acknowledges it. A finished job and\
        \ a dead letter stay as they are. It is safe to repeat."
      operationId: cancelJob
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: offset
        required: true
        schema:
          type: integer
          format: int64
          minimum: 0
      - description: "The id of the job's message. If the offset now holds another\
          \ message, the reply is a 404."
        in: query
        name: id
        schema:
          type: string
      - description: "With true, the open jobs of a last job's batch are cancelled\
          \ too."
        in: query
        name: batch
        schema:
          type: boolean
          default: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Job"
          description: The job afterwards. The decision is stored as the topic's consumer_offset_durability
            says.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Cancel a job
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/jobs/{partition_id}/{offset}/failures:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs. Lists the releases\
        \ that had a detail, as far as the server still has them."
      operationId: listJobFailures
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: offset
        required: true
        schema:
          type: integer
          format: int64
          minimum: 0
      - description: "The id of the job's message. If the offset now holds another\
          \ message, the reply is a 404."
        in: query
        name: id
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JobFailures"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Show the details of a job's failures
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/pause:
    post:
      description: "Needs poll_messages or manage_jobs, so a worker may call it. It\
        \ never shortens another pause. Setting the option paused to false ends it."
      operationId: pauseConsumerGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/PauseGroup"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PausedReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Pause a group for a time
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/rates:
    get:
      description: Needs read_topic or manage_jobs.
      operationId: getGroupRates
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RatesReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Count a group's done and failed jobs of the last hour
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/reset:
    post:
      description: "Needs read_topic or poll_messages; if the group protects its jobs,\
        \ manage_topic. Ends its open claims. Older jobs stay as they are, and so\
        \ do skipped and cancelled ones. A reset that would only move forward, or\
        \ that might run jobs whose end is forgotten, gets 409. After an error, repeat\
        \ it: some partitions may have moved."
      operationId: resetConsumerGroup
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ResetGroup"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          $ref: "#/components/responses/Refused409"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Repeat the jobs of a group from the first message or from a time on
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/tasks:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs. A job's task is\
        \ its header keptlog-task, and jobs without one are not counted."
      operationId: getGroupTasks
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - description: "Returns only the task with this name, together with its commonest\
          \ reasons."
        in: query
        name: task
        required: false
        schema:
          type:
          - string
          - "null"
      - description: Adds the last hour in steps.
        in: query
        name: steps
        required: false
        schema:
          type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TasksReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Count and time the jobs of each task of a group
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/work:
    post:
      description: "Needs poll_messages. A worker reports all outcomes that are ready,\
        \ also of several claims, and gets jobs for its free slots. Each job has a\
        \ verdict of its own, and the call is safe to repeat."
      operationId: reportAndClaim
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      - description: "The number of jobs that the worker can start at once. The default\
          \ is 0, and more than 1000 counts as 1000."
        example: 10
        in: query
        name: slots
        schema:
          type: integer
          format: int32
          minimum: 0
      - description: "Further jobs that the worker may never begin. It is ignored\
          \ if the group has limits, or allows only one delivery."
        in: query
        name: prefetch
        schema:
          type: integer
          format: int32
          minimum: 0
      - description: "A new random text of up to 64 characters. A repeat of the call\
          \ gets the same claims again. If the reply is lost, a later call can also\
          \ name it in unanswered."
        in: query
        name: call_id
        schema:
          type: string
      - description: "Says that the worker runs only the hook of each job in failed_for_good.\
          \ For any other caller, such a job becomes a dead letter."
        in: query
        name: on_dead
        schema:
          type: boolean
      - description: "How long to wait for a job, with its unit, and at most 60s.\
          \ A call with outcomes, extensions or progress never waits."
        in: query
        name: wait
        schema:
          type: string
      - description: "Limits the payloads, to 1MiB by default and to 16MiB at most.\
          \ The first job always comes."
        in: query
        name: max_bytes
        schema:
          type: string
      - description: "The lease of the new claims, from 1s to 1h. The default is the\
          \ group's option."
        in: query
        name: lease
        schema:
          type: string
      - description: Claims only from this partition.
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "Tries this partition first. Name each partition in turn, or\
          \ the others may wait."
        in: query
        name: prefer_partition
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: base64 gives the exact bytes of every payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      requestBody:
        content:
          application/json:
            schema:
              type: object
              example:
                outcomes: []
              properties:
                extend:
                  type: array
                  description: The ids of claims whose leases begin again.
                  items:
                    type: string
                  maxItems: 10000
                outcomes:
                  type: array
                  description: "The outcomes of up to 10,000 jobs, in the order in\
                    \ which the jobs ended."
                  items:
                    type: object
                    properties:
                      claim_id:
                        type: string
                      delay:
                        type: string
                        description: As for a release.
                      detail:
                        type: string
                        description: As for a release.
                      min_delay:
                        type: string
                        description: As for a release.
                      offset:
                        type: integer
                        format: int64
                        minimum: 0
                      offsets:
                        type: array
                        description: "Instead of offset, several jobs with the same\
                          \ outcome."
                        items:
                          type: integer
                          format: int64
                          minimum: 0
                      on_dead:
                        type: boolean
                        description: "For retry and reject. Instead of becoming a\
                          \ dead letter, the job comes again in failed_for_good, so\
                          \ that its hook runs."
                      outcome:
                        type: string
                        enum:
                        - done
                        - retry
                        - return
                        - unstarted
                        - reject
                      reason:
                        type: string
                        description: As for a release.
                      result:
                        description: "Any JSON, for a single job that is done. With\
                          \ more than 64 KiB or 100 levels, the job is done and has\
                          \ a result_error."
                      result_error:
                        type: string
                        description: "In place of result, why the worker cannot send\
                          \ what the job has returned. The first 1 KiB is kept."
                    required:
                    - claim_id
                    - outcome
                progress:
                  type: array
                  description: The progress of running jobs. It also extends their
                    claims.
                  items:
                    type: object
                    properties:
                      claim_id:
                        type: string
                      offset:
                        type: integer
                        format: int64
                        minimum: 0
                      progress:
                        description: Any JSON of up to 1 KiB.
                    required:
                    - claim_id
                    - offset
                    - progress
                unanswered:
                  type: array
                  description: "The call_id of earlier calls whose replies were lost.\
                    \ Their jobs go back, and those deliveries do not count."
                  items:
                    type: string
                  maxItems: 16
        description: "Optional, and JSON whatever its content type says."
      responses:
        "200":
          content:
            application/json:
              schema:
                type: object
                properties:
                  cancelled:
                    type: array
                    description: The cancelled jobs of the extended claims.
                    items:
                      type: object
                      properties:
                        claim_id:
                          type: string
                        offset:
                          type: integer
                          format: int64
                      required:
                      - claim_id
                      - offset
                  claims:
                    type: array
                    description: At most one claim for each partition.
                    items:
                      $ref: "#/components/schemas/Claim"
                  max_deliveries:
                    type: integer
                    format: int32
                  order:
                    type: string
                    enum:
                    - none
                    - key
                    - partition
                  refused:
                    type: array
                    items:
                      type: object
                      properties:
                        claim_id:
                          type: string
                        code:
                          type: string
                          enum:
                          - claim_expired
                          - ack_out_of_order
                          - invalid_offset
                          - claim_not_found
                          - unauthorized
                        offset:
                          type: integer
                          format: int64
                          description: It is missing if the extension of the claim
                            was refused.
                        reason:
                          type: string
                      required:
                      - claim_id
                      - code
                      - reason
                required:
                - cancelled
                - claims
                - max_deliveries
                - order
                - refused
            application/vnd.keptlog.records:
              schema:
                type: string
                format: binary
                description: The binary form of docs/formats.md.
          description: The verdicts and the new claims. Everything that is not refused
            was applied.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Report outcomes, extend leases and fill free slots"
      tags:
      - Claims
  /streams/{stream_id}/topics/{topic_id}/consumer-groups/{group_id}/workers:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs. Lists those that\
        \ hold jobs, wait for some, or have claimed in the last 90 seconds."
      operationId: listWorkers
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: group_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Workers"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a group's workers
      tags:
      - Consumer groups
  /streams/{stream_id}/topics/{topic_id}/consumer-offsets:
    get:
      description: Needs read_topic or poll_messages. 404 when this consumer has not
        stored an offset for this partition.
      operationId: getConsumerOffset
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: Number or name. Default 1.
        example: billing
        in: query
        name: consumer_id
        required: false
        schema:
          type:
          - string
          - "null"
      - description: consumer (default) or consumer_group.
        example: consumer
        in: query
        name: consumer_kind
        required: false
        schema:
          type:
          - string
          - "null"
      - description: Default 0.
        example: 0
        in: query
        name: partition_id
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OffsetReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a stored offset
      tags:
      - Consumer offsets
    put:
      description: "Needs read_topic or poll_messages. 204 means that the offset is\
        \ stored as the topic's consumer_offset_durability promises. A lower offset\
        \ rewinds the consumer. For a group that protects its jobs, it needs poll_messages,\
        \ and manage_topic if the group has options. A queue, or a group that has\
        \ claimed, gets 409."
      operationId: storeConsumerOffset
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/StoreOffset"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          $ref: "#/components/responses/Refused409"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Store an offset
      tags:
      - Consumer offsets
  /streams/{stream_id}/topics/{topic_id}/consumer-offsets/{consumer_id}:
    delete:
      description: "Needs read_topic or poll_messages. 204 means that the deletion\
        \ is as durable as the topic's consumer_offset_durability promises. For a\
        \ group that protects its jobs, it needs manage_topic. A queue, or a group\
        \ that has claimed, gets 409."
      operationId: deleteConsumerOffset
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: billing
        in: path
        name: consumer_id
        required: true
        schema:
          type: string
      - description: consumer (default) or consumer_group.
        example: consumer
        in: query
        name: consumer_kind
        required: false
        schema:
          type:
          - string
          - "null"
      - description: Default 0.
        example: 0
        in: query
        name: partition_id
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "409":
          $ref: "#/components/responses/Refused409"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a stored offset
      tags:
      - Consumer offsets
  /streams/{stream_id}/topics/{topic_id}/consumers:
    get:
      description: "Needs read_topic. Lists every consumer that has a stored offset,\
        \ with the number of messages it still has to read."
      operationId: listConsumers
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ConsumersReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the consumers of a topic and their lag
      tags:
      - Consumer offsets
  /streams/{stream_id}/topics/{topic_id}/durability:
    get:
      description: Needs read_topic.
      operationId: explainTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ExplainReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Explain what each kind of failure would do to a topic right now
      tags:
      - Durability
  /streams/{stream_id}/topics/{topic_id}/events:
    get:
      description: "Needs read_topic or poll_messages. Reads all partitions, each\
        \ in its own order. Send the reply's cursor with the next read. With Accept:\
        \ application/x-ndjson, each line is an event or {\"gap\": …}. With Accept:\
        \ text/event-stream, the reply follows the topic, and its ids are cursors;\
        \ its named events are cursor, gap, heartbeat and end. Long replies are compressed\
        \ if Accept-Encoding allows gzip. Unknown parameters are refused; an event\
        \ stream and a read link ignore those that resemble no known one."
      operationId: readEvents
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: "Where to begin without a cursor: first (default), now, an RFC\
          \ 3339 time, or a duration ago such as 15m."
        in: query
        name: from
        schema:
          type: string
      - description: Continue behind the reply that gave it.
        in: query
        name: cursor
        schema:
          type: string
      - description: "Events in the reply, or in one batch of an event stream. Default\
          \ 100; at most 100000 are returned."
        in: query
        name: limit
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "How long to wait if there is nothing, with its unit; at most\
          \ 60s."
        example: 200ms
        in: query
        name: wait
        schema:
          type: string
      - description: Only this partition. Needed for topics with more than 256.
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: persisted returns only events that survive a power failure.
        in: query
        name: visibility
        schema:
          type: string
          enum:
          - topic
          - persisted
      - description: base64 gives the exact bytes of every payload.
        in: query
        name: payload
        schema:
          type: string
          enum:
          - base64
      - description: A cursor. It takes precedence over the query. Polyfills of EventSource
          may send it as the parameter lastEventId or evs_last_event_id instead.
        in: header
        name: Last-Event-ID
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/EventPage"
            application/vnd.keptlog.records:
              schema:
                type: string
                format: binary
                description: The binary form of docs/formats.md.
            application/x-ndjson:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
          description: The events; the list may be empty.
          headers:
            Keptlog-Cursor:
              $ref: "#/components/headers/Keptlog-Cursor"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: Read events
      tags:
      - Events
    post:
      description: "Needs send_messages. Any body is one event, stored byte for byte\
        \ with its content type. The types for lines and batches, or split, make several\
        \ of it. The body may be compressed with gzip, deflate or zstd. The headers\
        \ traceparent, tracestate and ce-* are stored, and so is Keptlog-Header-NAME,\
        \ as name. An error lists the confirmations of what was stored before it.\
        \ Unknown parameters and Keptlog-* headers are refused."
      operationId: sendEvents
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: "One event for each line, for each CSV record (whose quoted cells\
          \ may have line breaks), for each element of a JSON array, or for the whole\
          \ body. records is the binary form of docs/formats.md, whose content type\
          \ is application/vnd.keptlog.records; a wrong checksum in it is 400 checksum_mismatch.\
          \ batches is the same form with a batch for each of several partitions.\
          \ By default the content type decides."
        in: query
        name: split
        schema:
          type: string
          enum:
          - lines
          - csv
          - array
          - none
          - records
          - batches
      - description: The key of all events. It chooses their partition.
        in: query
        name: key
        schema:
          type: string
      - description: "The name of the task that the events call, which is stored as\
          \ their header keptlog-task. It has 1 to 255 characters."
        in: query
        name: task
        schema:
          type: string
      - description: "A JSON pointer to each event's key, such as /customer/id. An\
          \ event without that key is refused."
        in: query
        name: key_from
        schema:
          type: string
      - description: "The partition of all events. Without it, their keys choose."
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "Request headers to store with the events, separated by commas."
        in: query
        name: keep_headers
        schema:
          type: string
      - description: "The request header that serves as Idempotency-Key, or a JSON\
          \ pointer to each event's own id."
        in: query
        name: id_from
        schema:
          type: string
      - description: "The idempotent producer's previous request is still under way.\
          \ This one waits up to 1 s for it, and is stored only behind it. Needs partition_id.\
          \ With split=batches, it instead lets a producer have several batches with\
          \ idempotency keys, which are stored in their order."
        in: query
        name: follows
        schema:
          type: boolean
      - description: "No group gets the events before this RFC 3339 time, at most\
          \ 366 days ahead."
        in: query
        name: deliver_at
        schema:
          type: string
      - description: "The same as a duration from now, such as 15m."
        in: query
        name: deliver_after
        schema:
          type: string
      - description: "A job that has not begun this long after it was due is skipped.\
          \ A duration such as 10m, up to 366 days."
        in: query
        name: expires
        schema:
          type: string
      - description: "A name of 1 to 255 bytes. The job is skipped if one of the same\
          \ task, key and name still waits for its first run. Jobs of one name never\
          \ run at once. Without a key, the name chooses the partition."
        in: query
        name: unique
        schema:
          type: string
      - description: "The same, but the older job is skipped."
        in: query
        name: replace
        schema:
          type: string
      - description: "The last event waits until all others have ended, of which there\
          \ can be 10,000. Needs Idempotency-Key and a single partition."
        in: query
        name: last
        schema:
          type: boolean
      - description: "The receipt lists each event's id, partition and offset. Needs\
          \ Idempotency-Key, and at most 100,000 events."
        in: query
        name: ids
        schema:
          type: boolean
      - description: "Stores the events as jobs that have expired, so that the same\
          \ request without this parameter is only a repeat. Needs Idempotency-Key."
        in: query
        name: withdrawn
        schema:
          type: boolean
      - description: "The receipt of a repeat lists the jobs that are cancelled in\
          \ this group. Needs a single event, or ids."
        in: query
        name: group
        schema:
          type: string
      - description: "Within the topic's idempotency_window, the same key with the\
          \ same body, task and job options stores nothing and gets the first receipt.\
          \ Trace headers and times of delivery may differ. X-Idempotency-Key works\
          \ too."
        in: header
        name: Idempotency-Key
        schema:
          type: string
      - description: The same as key.
        in: header
        name: Keptlog-Key
        schema:
          type: string
      - description: "The same as task, in UTF-8."
        in: header
        name: Keptlog-Task
        schema:
          type: string
      - description: The same as partition_id.
        in: header
        name: Keptlog-Partition
        schema:
          type: string
      - description: The id of a single event.
        in: header
        name: Keptlog-Message-Id
        schema:
          type: string
      - description: "replicated (default): wait for the topic's durability, also\
          \ if that is persisted. none: do not wait."
        in: query
        name: ack
        schema:
          type: string
          enum:
          - replicated
          - none
      - description: persisted makes this write more durable than the topic's policy.
          archived also waits until it is in the server's archive.
        in: header
        name: Keptlog-Durability
        schema:
          type: string
          enum:
          - replicated
          - persisted
          - archived
      - description: "Makes retries safe: a random number that identifies this producer.\
          \ Needs the epoch and the sequence as well, and a partition or a key."
        in: header
        name: Keptlog-Producer-Id
        schema:
          type: integer
          format: uint64
          minimum: 1
      - description: "Increase it when the producer restarts. The sequence can then\
          \ start anywhere, and requests with an older epoch are refused."
        in: header
        name: Keptlog-Producer-Epoch
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: Sequence number of the request's first message in its partition;
          the following messages count up from it.
        in: header
        name: Keptlog-Producer-Sequence
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: Store the events only if the first of them gets this offset.
          Needs a partition.
        in: header
        name: Keptlog-Expected-Offset
        schema:
          type: integer
          format: int64
          minimum: 0
      - description: Store the events only if the topic has this number of partitions.
          A repeat of stored events is confirmed with any number.
        in: header
        name: Keptlog-Expected-Partitions
        schema:
          type: integer
          format: int64
          minimum: 0
      requestBody:
        content:
          application/cloudevents-batch+json:
            example:
            - data:
                order: 1039
              id: "1"
              source: /shop
              specversion: "1.0"
              type: order.paid
            - data:
                order: 1039
              id: "2"
              source: /shop
              specversion: "1.0"
              type: order.sent
            schema:
              type: array
              items: {}
          application/json:
            example:
              customer:
                id: c4
              order: 1039
            schema:
              description: One event.
              example:
                customer:
                  id: c4
                order: 1039
          application/octet-stream:
            schema:
              type: string
              format: binary
          application/vnd.keptlog.events+json:
            example:
              events:
              - data:
                  order: 1039
                headers:
                  region: eu
                key: c4
              - content_type: text/plain
                key: c5
                text: The order was cancelled.
            schema:
              $ref: "#/components/schemas/EventPage"
          application/x-ndjson:
            example: |
              {"level": "info", "host": "a"}
              {"level": "warn", "host": "b"}
            schema:
              type: string
          text/plain:
            example: The backup has finished.
            schema:
              type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
            application/x-ndjson:
              schema:
                type: string
          description: "A retry. Nothing was stored, and the reply is the first receipt.\
            \ With split=batches, one line with the result of each batch."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Checks-Partitions:
              $ref: "#/components/headers/Keptlog-Checks-Partitions"
            Keptlog-Max-Event-Bytes:
              $ref: "#/components/headers/Keptlog-Max-Event-Bytes"
            Keptlog-Partitions-Count:
              $ref: "#/components/headers/Keptlog-Partitions-Count"
            Keptlog-Stored-Compression:
              $ref: "#/components/headers/Keptlog-Stored-Compression"
            Keptlog-Task-Payload:
              $ref: "#/components/headers/Keptlog-Task-Payload"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "201":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: "Stored, with one confirmation for each partition that was\
            \ written."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Checks-Partitions:
              $ref: "#/components/headers/Keptlog-Checks-Partitions"
            Keptlog-Max-Event-Bytes:
              $ref: "#/components/headers/Keptlog-Max-Event-Bytes"
            Keptlog-Partitions-Count:
              $ref: "#/components/headers/Keptlog-Partitions-Count"
            Keptlog-Stored-Compression:
              $ref: "#/components/headers/Keptlog-Stored-Compression"
            Keptlog-Task-Payload:
              $ref: "#/components/headers/Keptlog-Task-Payload"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "202":
          description: "Appended, without waiting for storage."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Checks-Partitions:
              $ref: "#/components/headers/Keptlog-Checks-Partitions"
            Keptlog-Max-Event-Bytes:
              $ref: "#/components/headers/Keptlog-Max-Event-Bytes"
            Keptlog-Partitions-Count:
              $ref: "#/components/headers/Keptlog-Partitions-Count"
            Keptlog-Stored-Compression:
              $ref: "#/components/headers/Keptlog-Stored-Compression"
            Keptlog-Task-Payload:
              $ref: "#/components/headers/Keptlog-Task-Payload"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          description: "sequence_gap, sequence_reused, sequence_not_compared or producer_fenced,\
            \ as for messages."
        "412":
          description: "offset_mismatch: the first event would not get the expected\
            \ offset. Nothing was stored."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "422":
          description: "idempotency_key_reused: the key was used for another body.\
            \ Nothing was stored."
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Send events
      tags:
      - Events
  /streams/{stream_id}/topics/{topic_id}/events/{partition_id}/{offset}:
    get:
      description: "Needs read_topic or poll_messages. The exact bytes of one event,\
        \ as an attachment."
      operationId: readEventPayload
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: offset
        required: true
        schema:
          type: integer
          format: int64
          minimum: 0
      - description: As in a read of events.
        in: query
        name: visibility
        schema:
          type: string
          enum:
          - topic
          - persisted
      responses:
        "200":
          content:
            '*/*':
              schema:
                type: string
                format: binary
          description: "The payload, with its content type."
          headers:
            Content-Disposition:
              $ref: "#/components/headers/Content-Disposition"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: Download one payload
      tags:
      - Events
  /streams/{stream_id}/topics/{topic_id}/inboxes:
    get:
      description: Needs manage_topic. Calls through other brokers of a cluster appear
        within about a minute.
      operationId: listInboxes
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/InboxInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the inboxes of a topic
      tags:
      - Inboxes and read links
    post:
      description: "Needs manage_topic. Whoever has the URL can POST events to this\
        \ topic, with your permissions and without credentials. The URL is shown only\
        \ in this reply."
      operationId: createInbox
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateInbox"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/InboxInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "inbox_name_already_exists: the topic has an inbox with this\
            \ name."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create an inbox
      tags:
      - Inboxes and read links
  /streams/{stream_id}/topics/{topic_id}/inboxes/{name}:
    delete:
      description: Needs manage_topic. Its URL stops working at once.
      operationId: deleteInbox
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: github
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete an inbox
      tags:
      - Inboxes and read links
  /streams/{stream_id}/topics/{topic_id}/messages:
    get:
      description: "Needs read_topic or poll_messages. With Accept: application/octet-stream,\
        \ the reply contains only the payloads, each followed by LF. With Accept:\
        \ text/event-stream, it is a stream of server-sent events that continues as\
        \ messages are appended: each message is an event whose id is its offset and\
        \ whose data is an element of messages. The other events are gap, heartbeat\
        \ and end."
      operationId: pollMessages
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: Number or name. Default 1.
        example: billing
        in: query
        name: consumer_id
        schema:
          type: string
      - description: Default 0.
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "Where to start: offset (default), timestamp, first, last, or\
          \ next, which continues after the consumer's stored offset."
        example: next
        in: query
        name: kind
        schema:
          type: string
          enum:
          - offset
          - timestamp
          - first
          - last
          - next
      - description: "Offset, or microseconds since the epoch. Default 0."
        in: query
        name: value
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: "Default 10. 0 returns no messages, only the current offset.\
          \ A live stream uses it only with kind=last, where 0 means only new messages."
        in: query
        name: count
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "Whether to store the offset of the last message returned. It\
          \ is stored before the reply is sent, without a durability guarantee: it\
          \ does not prove that anybody has received or processed the messages. Default\
          \ false."
        in: query
        name: auto_commit
        schema:
          type: boolean
      - description: persisted returns only messages that survive a power failure.
        in: query
        name: visibility
        schema:
          type: string
          enum:
          - topic
          - persisted
      - description: "The epoch of the last reply that this reader has seen. If a\
          \ recovery has since removed messages that it had read, the reply starts\
          \ where they were and reports a gap with the reason recovery."
        in: query
        name: epoch
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: "How long the poll may wait if there are no messages: microseconds,\
          \ or a time such as 500ms or 5s, at most 60s. Default 0. Live streams always\
          \ wait."
        example: 200ms
        in: query
        name: wait
        schema:
          type: string
      - description: "The context of an earlier reply as JSON. The poll is refused\
          \ with history_unavailable if the partition has been purged, or deleted\
          \ and created again, since."
        in: query
        name: context
        schema:
          type: string
      - description: "Event ids of a live stream: offset (default), or epoch for ids\
          \ like offset@epoch. With epoch, a reader that resumes is also told if a\
          \ recovery has removed messages that it had read."
        in: query
        name: ids
        schema:
          type: string
          enum:
          - offset
          - epoch
      - description: "The id of the last event that this reader received. The stream\
          \ or poll continues after it, whatever kind and value say. Browsers send\
          \ this header automatically. Polyfills of EventSource may send it as the\
          \ parameter lastEventId or evs_last_event_id instead."
        in: header
        name: Last-Event-ID
        schema:
          type: string
      - description: Whether messages in JSON get the member event. Default false.
        in: query
        name: with_event
        schema:
          type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PolledMessages"
            application/octet-stream:
              schema:
                type: string
                format: binary
            text/event-stream:
              example: |+
                id: 40
                event: heartbeat
                data: {"partition_id":0,"current_offset":41,"next_offset":41,"epoch":7}

                id: 41
                data: {"header":{"checksum":1,"id":7,"offset":41,"timestamp":1796032800000000,"origin_timestamp":1796032800000000,"user_headers_length":0,"payload_length":5,"reserved":0},"payload":"aGVsbG8=","user_headers":[]}

                event: heartbeat
                data: {"partition_id":0,"current_offset":41,"next_offset":42,"epoch":7}

              schema:
                type: string
          description: The messages; the list may be empty.
          headers:
            Keptlog-Count:
              $ref: "#/components/headers/Keptlog-Count"
            Keptlog-Epoch:
              $ref: "#/components/headers/Keptlog-Epoch"
            Keptlog-First-Offset:
              $ref: "#/components/headers/Keptlog-First-Offset"
            Keptlog-Gap:
              $ref: "#/components/headers/Keptlog-Gap"
            Keptlog-Next-Offset:
              $ref: "#/components/headers/Keptlog-Next-Offset"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: Poll messages
      tags:
      - Messages
    post:
      description: "Needs send_messages. 201 means that the messages are as durable\
        \ as the topic promises; 202 (ack=none) means only that they were appended,\
        \ in order. With application/octet-stream the body is one message; with application/x-ndjson\
        \ each line is one message, stored as it is. The body may be compressed with\
        \ gzip, deflate or zstd."
      operationId: sendMessages
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: "replicated (default): wait for the topic's durability, also\
          \ if that is persisted. none: do not wait."
        in: query
        name: ack
        schema:
          type: string
          enum:
          - replicated
          - none
      - description: persisted makes this write more durable than the topic's policy.
          archived also waits until it is in the server's archive.
        in: header
        name: Keptlog-Durability
        schema:
          type: string
          enum:
          - replicated
          - persisted
          - archived
      - description: "For octet-stream and ndjson: the key that selects the partition."
        in: header
        name: Keptlog-Key
        schema:
          type: string
      - description: "For octet-stream and ndjson: the partition."
        in: header
        name: Keptlog-Partition
        schema:
          type: string
      - description: "For ndjson: split the body at each line feed even if it looks\
          \ like compressed data, UTF-16, indented JSON or lines that end in CR alone,\
          \ which are refused otherwise."
        in: query
        name: split
        schema:
          type: string
          enum:
          - lines
      - description: "Within the topic's idempotency_window, the same key with the\
          \ same messages stores nothing and gets the first receipt. X-Idempotency-Key\
          \ works too. With Keptlog-Producer-Id, the sequence decides instead."
        in: header
        name: Idempotency-Key
        schema:
          type: string
      - description: "For octet-stream: the message id."
        in: header
        name: Keptlog-Message-Id
        schema:
          type: string
      - description: "Makes retries safe: a random number that identifies this producer.\
          \ Needs the epoch and the sequence as well, and a partition or a key."
        in: header
        name: Keptlog-Producer-Id
        schema:
          type: integer
          format: uint64
          minimum: 1
      - description: "Increase it when the producer restarts. The sequence can then\
          \ start anywhere, and requests with an older epoch are refused."
        in: header
        name: Keptlog-Producer-Epoch
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: Sequence number of the request's first message in its partition;
          the following messages count up from it.
        in: header
        name: Keptlog-Producer-Sequence
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: "Store the messages only if the first of them gets this offset.\
          \ Needs a partition. For ndjson, it applies to the first line."
        in: header
        name: Keptlog-Expected-Offset
        schema:
          type: integer
          format: int64
          minimum: 0
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SendMessages"
          application/octet-stream:
            schema:
              type: string
              format: binary
          application/x-ndjson:
            example: |
              {"level": "info"}
              {"level": "warn"}
            schema:
              type: string
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: "All messages of this idempotent producer or idempotency key\
            \ had already been stored. The reply is their first confirmation, sent\
            \ once they are as durable as Iggy-Durability says."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "201":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Confirmations"
          description: "Stored, and as durable as Iggy-Durability says."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "202":
          description: "Appended, without waiting for storage."
          headers:
            Iggy-Durability:
              $ref: "#/components/headers/Iggy-Durability"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          description: "sequence_gap: expected_sequence is the next sequence to send.\
            \ sequence_reused: other messages are stored under these sequence numbers.\
            \ producer_fenced: the producer has already written with a newer epoch.\
            \ Each has partition_id, and nothing was stored. sequence_not_compared:\
            \ the numbers are used, but their messages cannot be read. If it has confirmations,\
            \ a retry has succeeded."
        "412":
          description: "offset_mismatch: the first message would not get the expected\
            \ offset; end_offset is the next offset to be given. Nothing was stored."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "422":
          description: "idempotency_key_reused: the key was used for other messages.\
            \ Nothing was stored."
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Send messages
      tags:
      - Messages
  /streams/{stream_id}/topics/{topic_id}/messages/deferred:
    get:
      description: "Needs read_topic or poll_messages. Answers when there are min_count\
        \ messages or max_bytes, or when the wait ends."
      operationId: pollDeferred
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: Number or name. Default 1.
        example: billing
        in: query
        name: consumer_id
        schema:
          type: string
      - description: Default 0.
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "Where to start: offset (default), timestamp, first, last, or\
          \ next, which continues after the consumer's stored offset."
        example: next
        in: query
        name: kind
        schema:
          type: string
          enum:
          - offset
          - timestamp
          - first
          - last
          - next
      - description: "Offset, or microseconds since the epoch. Default 0."
        in: query
        name: value
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: Default 10.
        in: query
        name: count
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 1
      - description: "Wait until there are as many messages, at most count. Default\
          \ 1."
        in: query
        name: min_count
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 1
      - description: The reply ends with the message that reaches this size. Default
          1 MiB.
        example: 1048576
        in: query
        name: max_bytes
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 344
      - description: "How long to wait, in microseconds; the server waits at most\
          \ 60 s. Default 1 s."
        example: 1000
        in: query
        name: wait_us
        schema:
          type: integer
          format: int64
          maximum: 600000000
          minimum: 0
      - description: "When the client gives up, in microseconds; at least a second\
          \ more than wait_us. Default 11 s."
        example: 11000000
        in: query
        name: request_timeout_us
        schema:
          type: integer
          format: int64
          maximum: 630000000
          minimum: 1
      - description: "Must be false: a proxy may repeat a GET."
        in: query
        name: auto_commit
        schema:
          type: boolean
          enum:
          - false
      - description: "The context of an earlier reply, as JSON."
        in: query
        name: context
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PolledMessages"
          description: The messages; the list may be empty.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: Poll and wait (clients of Iggy 0.10)
      tags:
      - Messages
    post:
      description: "Needs read_topic or poll_messages. The same as GET, with an empty\
        \ body; can store the offset of the last message returned."
      operationId: pollDeferredAndCommit
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: Number or name. Default 1.
        example: billing
        in: query
        name: consumer_id
        schema:
          type: string
      - description: Default 0.
        example: 0
        in: query
        name: partition_id
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 0
      - description: "Where to start: offset (default), timestamp, first, last, or\
          \ next, which continues after the consumer's stored offset."
        example: next
        in: query
        name: kind
        schema:
          type: string
          enum:
          - offset
          - timestamp
          - first
          - last
          - next
      - description: "Offset, or microseconds since the epoch. Default 0."
        in: query
        name: value
        schema:
          type: integer
          format: uint64
          minimum: 0
      - description: Default 10.
        in: query
        name: count
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 1
      - description: "Wait until there are as many messages, at most count. Default\
          \ 1."
        in: query
        name: min_count
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 1
      - description: The reply ends with the message that reaches this size. Default
          1 MiB.
        example: 1048576
        in: query
        name: max_bytes
        schema:
          type: integer
          format: int64
          maximum: 4294967295
          minimum: 344
      - description: "How long to wait, in microseconds; the server waits at most\
          \ 60 s. Default 1 s."
        example: 1000
        in: query
        name: wait_us
        schema:
          type: integer
          format: int64
          maximum: 600000000
          minimum: 0
      - description: "When the client gives up, in microseconds; at least a second\
          \ more than wait_us. Default 11 s."
        example: 11000000
        in: query
        name: request_timeout_us
        schema:
          type: integer
          format: int64
          maximum: 630000000
          minimum: 1
      - description: Whether to store the offset of the last message returned. Default
          false.
        in: query
        name: auto_commit
        schema:
          type: boolean
      - description: "The context of an earlier reply, as JSON."
        in: query
        name: context
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PolledMessages"
          description: The messages; the list may be empty.
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: "Poll, wait and store the offset (clients of Iggy 0.10)"
      tags:
      - Messages
  /streams/{stream_id}/topics/{topic_id}/messages/flush/{partition_id}/{fsync}:
    get:
      description: "Needs send_messages. With true, waits until everything appended\
        \ so far is on stable storage. With false, does nothing, because the operating\
        \ system already has the messages. The last path segment may also be written\
        \ fsync=true."
      operationId: flushMessages
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: true
        in: path
        name: fsync
        required: true
        schema:
          type: string
      - description: archived also waits until the messages are in the archive.
        in: header
        name: Keptlog-Durability
        required: false
        schema:
          type: string
          enum:
          - persisted
          - archived
      responses:
        "200":
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
      summary: Flush a partition (for older clients)
      tags:
      - Messages
  /streams/{stream_id}/topics/{topic_id}/owned-partitions:
    get:
      description: "Needs send_messages or poll_messages. A broker forwards requests\
        \ for the other partitions, so a client saves time by going to the owner.\
        \ A single node owns all partitions."
      operationId: listOwnedPartitions
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OwnedPartitions"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the partitions that this server owns
      tags:
      - Partitions
  /streams/{stream_id}/topics/{topic_id}/partitions:
    post:
      description: "Needs manage_topic. Messages with the same key may go to a different\
        \ partition afterwards, so the answer is 409 while an unfinished job's name\
        \ would move, or its key in an ordered group. Sends wait for the change. A\
        \ warning names the consumers for which retention will not wait in the new\
        \ partitions."
      operationId: createPartitions
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreatePartitions"
        required: true
      responses:
        "200":
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          $ref: "#/components/responses/Refused409"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Add partitions
      tags:
      - Partitions
    delete:
      description: "Needs manage_topic. Their messages and stored offsets have been\
        \ deleted when the reply arrives. The answer is 409 while they have unfinished\
        \ jobs, or while a job's key or name would move, as for adding partitions.\
        \ Only groups that protect their jobs count. Sends wait for the change."
      operationId: deletePartitions
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: 1 to 1000.
        example: 1
        in: query
        name: partitions_count
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "409":
          $ref: "#/components/responses/Refused409"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Remove the last partitions
      tags:
      - Partitions
  /streams/{stream_id}/topics/{topic_id}/partitions/{partition_id}:
    delete:
      description: Needs manage_topic. Deletes only full segments that every consumer
        with a stored offset has read. The offsets of the other messages stay the
        same.
      operationId: deleteSegments
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - example: 1
        in: query
        name: segments_count
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a partition's oldest segments
      tags:
      - Partitions
  /streams/{stream_id}/topics/{topic_id}/partitions/{partition_id}/flush:
    post:
      description: A barrier for one partition. Needs send_messages. Works for replicated
        and persisted topics.
      operationId: flushPartition
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - description: archived also waits until the messages are in the archive.
        in: header
        name: Keptlog-Durability
        required: false
        schema:
          type: string
          enum:
          - persisted
          - archived
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BarrierReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "500":
          $ref: "#/components/responses/Refused500"
        "503":
          $ref: "#/components/responses/Refused503"
        "504":
          $ref: "#/components/responses/Refused504"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Wait until everything appended so far is on stable storage
      tags:
      - Durability
  /streams/{stream_id}/topics/{topic_id}/partitions/{partition_id}/replication:
    get:
      description: "Needs read_topic. With depth=true, the server asks each bookie\
        \ that should have an entry for its copy."
      operationId: getReplication
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - description: First entry whose bookies are listed.
        example: 0
        in: query
        name: entry
        required: false
        schema:
          type: string
          default: "0"
      - description: "Number of entries, at most 1000."
        example: 10
        in: query
        name: entries
        required: false
        schema:
          type: string
          default: "10"
      - description: Whether to ask the bookies how many copies of each entry exist.
        example: true
        in: query
        name: depth
        required: false
        schema:
          type: boolean
          default: false
      - description: "Where to continue: the value of next in an earlier reply."
        example: 17:1000
        in: query
        name: depth_from
        required: false
        schema:
          type: string
          default: 0:0
      - description: "Number of entries to check, at most 10000."
        example: 1000
        in: query
        name: depth_entries
        required: false
        schema:
          type: string
          default: "1000"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReplicationReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the ledgers and bookies that store a partition
      tags:
      - Cluster
  /streams/{stream_id}/topics/{topic_id}/partitions/{partition_id}/replication/repair:
    post:
      description: Needs manage_topic. Checks the same entries as a GET with depth=true
        and restores missing copies in closed ledgers. A copy counts when the bookie
        has synced it and given it back. A separate bookie may serve the replacement
        of a corrupt one only after its next flush.
      operationId: repairReplication
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: 0
        in: path
        name: partition_id
        required: true
        schema:
          type: string
      - description: "Where to continue: the value of next in an earlier reply."
        example: 17:1000
        in: query
        name: depth_from
        required: false
        schema:
          type: string
          default: 0:0
      - description: "Number of entries to check, at most 10000."
        example: 1000
        in: query
        name: depth_entries
        required: false
        schema:
          type: string
          default: "1000"
      - description: "Give up the entries of which no bookie has a good copy. They\
          \ get a recovery report, and readers a gap. Nothing is given up while one\
          \ of an entry's bookies does not answer."
        example: true
        in: query
        name: accept_loss
        required: false
        schema:
          type: boolean
          default: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RepairReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Restore missing copies of a partition's messages
      tags:
      - Cluster
  /streams/{stream_id}/topics/{topic_id}/purge:
    delete:
      description: Needs manage_topic. Deletes all messages and stored offsets; offsets
        start at 0 again.
      operationId: purgeTopic
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: "The Keptlog-Purge-Tag that you have read. If somebody has purged\
          \ since, the request gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete all messages of a topic
      tags:
      - Topics
  /streams/{stream_id}/topics/{topic_id}/read-links:
    post:
      description: "Needs read_topic or poll_messages. A GET of the link reads this\
        \ topic's events, with the same parameters and formats, without credentials\
        \ and from any origin. Nothing is stored. The link ends when it expires, when\
        \ you lose the permission, or with the token or password that made it."
      operationId: createReadLink
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateReadLink"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReadLink"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Make a read link
      tags:
      - Inboxes and read links
  /streams/{stream_id}/topics/{topic_id}/retention:
    get:
      description: "Needs read_topic; with other limits than the topic's own, manage_topic.\
        \ It changes nothing. The counts are upper bounds, because retention deletes\
        \ only whole segments."
      operationId: previewRetention
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: "A time with its unit, or unlimited. Default: the topic's."
        example: 7d
        in: query
        name: message_expiry
        required: false
        schema:
          type:
          - string
          - "null"
      - description: "A size, or unlimited. Default: the topic's."
        example: 10GiB
        in: query
        name: max_topic_size
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RetentionReply"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Count what retention may delete
      tags:
      - Topics
  /streams/{stream_id}/topics/{topic_id}/schedules:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs."
      operationId: listSchedules
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: Only the schedules of exactly this task.
        in: query
        name: task
        required: false
        schema:
          type:
          - string
          - "null"
      - description: "Only the schedules of these declarers, with commas between them:\
          \ code, file, runtime or none."
        in: query
        name: declared_by
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/ScheduleInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the schedules of a topic
      tags:
      - Schedules
  /streams/{stream_id}/topics/{topic_id}/schedules/{name}:
    get:
      description: "Needs read_topic, poll_messages or manage_jobs."
      operationId: getSchedule
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: daily
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ScheduleInfo"
          description: OK
          headers:
            ETag:
              $ref: "#/components/headers/ETag"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: Get a schedule
      tags:
      - Schedules
    put:
      description: "Needs manage_jobs and send_messages. Creates the schedule or replaces\
        \ its settings. It then sends with your permissions, and makes no job for\
        \ the past. The same settings again are no change."
      operationId: setSchedule
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: daily
        in: path
        name: name
        required: true
        schema:
          type: string
      - description: "The ETag that you have read. If it is out of date, the request\
          \ gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      - description: "With *, the request only creates, and gets 412 if the name is\
          \ taken."
        in: header
        name: If-None-Match
        required: false
        schema:
          type:
          - string
          - "null"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SetSchedule"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ScheduleInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Set a schedule
      tags:
      - Schedules
    delete:
      description: Needs manage_jobs and send_messages. The jobs that it has made
        stay.
      operationId: deleteSchedule
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: daily
        in: path
        name: name
        required: true
        schema:
          type: string
      - description: "With runtime, the call is refused if the schedule belongs to\
          \ code, to a file or to another task."
        in: query
        name: declared_by
        required: false
        schema:
          type:
          - string
          - "null"
      - description: "The schedule's task, for declared_by."
        in: query
        name: task
        required: false
        schema:
          type:
          - string
          - "null"
      - description: "The ETag that you have read. If it is out of date, the request\
          \ gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a schedule
      tags:
      - Schedules
  /streams/{stream_id}/topics/{topic_id}/schedules/{name}/pause:
    post:
      description: "Needs manage_jobs and send_messages. Sets paused to true, and\
        \ changes no other setting."
      operationId: pauseSchedule
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: daily
        in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/PauseSchedule"
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ScheduleInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Pause a schedule
      tags:
      - Schedules
  /streams/{stream_id}/topics/{topic_id}/schedules/{name}/resume:
    post:
      description: "Needs manage_jobs and send_messages. Sets paused to false, and\
        \ changes no other setting."
      operationId: resumeSchedule
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - example: daily
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ScheduleInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Resume a schedule
      tags:
      - Schedules
  /streams/{stream_id}/topics/{topic_id}/schedules/{name}/run:
    post:
      description: "Needs manage_jobs and send_messages. Stores one extra job, even\
        \ if the schedule is paused. The schedule's next, last_job and missed stay\
        \ as they are."
      operationId: runSchedule
      parameters:
      - example: orders
        in: path
        name: stream_id
        required: true
        schema:
          type: string
      - example: events
        in: path
        name: topic_id
        required: true
        schema:
          type: string
      - description: "Within the topic's idempotency_window, the same key for the\
          \ same schedule stores nothing and gets the first job."
        in: header
        name: Idempotency-Key
        schema:
          type: string
      - example: daily
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ExtraJob"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Run a schedule now
      tags:
      - Schedules
  /users:
    get:
      description: Needs read_users.
      operationId: listUsers
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/UserInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List all users
      tags:
      - Users
    post:
      description: Needs manage_users and every permission that the new user gets.
      operationId: createUser
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateUserRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/UserDetails"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a user
      tags:
      - Users
  /users/login:
    post:
      description: "Returns an access token that is valid for one hour. Failed logins\
        \ are limited per username and address. In the example, replace the username\
        \ and password with your own. If you did not configure a root user, it is\
        \ iggy, and its password is in secret/root-password in the data directory."
      operationId: login
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LoginRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/IdentityInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      security: []
      summary: Log in with username and password
      tags:
      - Login
  /users/logout:
    delete:
      description: "Revokes this request's access token, also across restarts. A personal\
        \ access token or a password stays valid. After a very large number of logouts\
        \ within an hour, a logout may also end the user's other sessions."
      operationId: logout
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Log out
      tags:
      - Login
  /users/me/streams:
    get:
      description: "Needs no permission. Lists the streams and topics that your permissions\
        \ name, and the streams in which you may see a group. They are sorted by id."
      operationId: listOwnStreams
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/OwnStream"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List the names of your streams and topics
      tags:
      - Users
  /users/refresh-token:
    post:
      description: "Revokes the old token; when several requests send the same token,\
        \ only one of them gets a new one. Limited to 60 a minute for each user. Refused\
        \ once the personal access token that was used to log in has expired. In the\
        \ example, replace YOUR_TOKEN with access_token.token from the response of\
        \ a login."
      operationId: refreshToken
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TokenRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/IdentityInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      security: []
      summary: Exchange a valid access token for a new one
      tags:
      - Login
  /users/{user_id}:
    get:
      description: "Needs read_users, except for your own user."
      operationId: getUser
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/UserDetails"
          description: OK
          headers:
            ETag:
              $ref: "#/components/headers/ETag"
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: "Get a user by id or name, or yourself as 'me'"
      tags:
      - Users
    put:
      description: Needs manage_users and every permission that the user has. Changing
        the status ends the user's sessions.
      operationId: updateUser
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      - description: "The ETag that you have read. If it is out of date, the request\
          \ gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/UpdateUserRequest"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Change a user's name or status
      tags:
      - Users
    delete:
      description: Needs manage_users and every permission that the user has. Root
        cannot be deleted.
      operationId: deleteUser
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      - description: "The ETag that you have read. If it is out of date, the request\
          \ gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "user_still_sends: inboxes, schedules or dead letters send\
            \ with the permissions of this active user."
        "412":
          $ref: "#/components/responses/Refused412"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a user
      tags:
      - Users
  /users/{user_id}/access-keys:
    get:
      description: "For another user, needs manage_users and every permission that\
        \ this user has."
      operationId: listUserAccessKeys
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/AccessKeyInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a user's access keys
      tags:
      - Access keys
    post:
      description: "For another user, needs manage_users and every permission that\
        \ this user has. The user needs any permission in the stream."
      operationId: createUserAccessKey
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateAccessKey"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AccessKeyInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "409":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
          description: "access_key_name_already_exists: the user has a key with this\
            \ name."
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create an access key for a user
      tags:
      - Access keys
  /users/{user_id}/access-keys/{name}:
    delete:
      description: "For another user, needs manage_users and every permission that\
        \ this user has."
      operationId: deleteUserAccessKey
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      - example: web
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a user's access key
      tags:
      - Access keys
  /users/{user_id}/identities:
    put:
      description: "Needs manage_users and every permission that the user has, also\
        \ for your own user. The tokens, temporary keys and read links of a removed\
        \ identity stop working at once. Root has no identities."
      operationId: changeIdentities
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      - description: "The ETag that you have read. If it is out of date, the request\
          \ gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ChangeIdentitiesRequest"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Replace a user's outside identities
      tags:
      - Users
  /users/{user_id}/password:
    put:
      description: "You can change your own password. With manage_users, you can also\
        \ change that of a user who has no permission that you lack. Both need the\
        \ current password. Ends the user's other sessions. Wrong passwords count\
        \ as failed logins."
      operationId: changePassword
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ChangePasswordRequest"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Change a password
      tags:
      - Users
  /users/{user_id}/password/reset:
    post:
      description: "Needs manage_users and every permission that the user has, but\
        \ not the current password. You cannot reset your own. Ends all sessions of\
        \ the user. Personal access tokens and access keys stay valid."
      operationId: resetPassword
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ResetPasswordRequest"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Reset another user's password
      tags:
      - Users
  /users/{user_id}/permissions:
    put:
      description: "Needs manage_users and every permission that the user has or gets.\
        \ Root's permissions cannot be changed. A body that names all ten global permissions\
        \ of Iggy, and manage_jobs nowhere, is taken to come from a client of Iggy,\
        \ and keeps manage_jobs wherever the user has it."
      operationId: changePermissions
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      - description: "The ETag that you have read. If it is out of date, the request\
          \ gets 412."
        in: header
        name: If-Match
        required: false
        schema:
          type:
          - string
          - "null"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ChangePermissionsRequest"
        required: true
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "408":
          $ref: "#/components/responses/Refused408"
        "412":
          $ref: "#/components/responses/Refused412"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Replace a user's permissions
      tags:
      - Users
  /users/{user_id}/personal-access-tokens:
    get:
      description: "For another user, needs manage_users and every permission that\
        \ this user has."
      operationId: listUserTokens
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/TokenInfo"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
      summary: List a user's tokens
      tags:
      - Personal access tokens
    post:
      description: "For another user, needs manage_users and every permission that\
        \ this user has."
      operationId: createUserToken
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CreateTokenRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RawToken"
          description: OK
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "406":
          $ref: "#/components/responses/Refused406"
        "408":
          $ref: "#/components/responses/Refused408"
        "413":
          $ref: "#/components/responses/Refused413"
        "415":
          $ref: "#/components/responses/Refused415"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Create a token for a user
      tags:
      - Personal access tokens
  /users/{user_id}/personal-access-tokens/{name}:
    delete:
      description: "For another user, needs manage_users and every permission that\
        \ this user has."
      operationId: deleteUserToken
      parameters:
      - example: orders-writer
        in: path
        name: user_id
        required: true
        schema:
          type: string
      - example: build
        in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        "204":
          description: No Content
          headers:
            Keptlog-Warning:
              $ref: "#/components/headers/Keptlog-Warning"
        "400":
          $ref: "#/components/responses/Refused400"
        "401":
          $ref: "#/components/responses/Refused401"
        "403":
          $ref: "#/components/responses/Refused403"
        "404":
          $ref: "#/components/responses/Refused404"
        "429":
          $ref: "#/components/responses/Refused429"
        "503":
          $ref: "#/components/responses/Refused503"
        "507":
          $ref: "#/components/responses/Refused507"
      summary: Delete a user's token
      tags:
      - Personal access tokens
components:
  headers:
    Accept-Encoding:
      description: "The compressions that this path accepts, if the request's `Content-Encoding`\
        \ was refused."
      schema:
        type: string
    Allow:
      description: "The methods that the path accepts, with a 405 or in the reply\
        \ to OPTIONS."
      schema:
        type: string
    Content-Disposition:
      description: The file name of a download.
      schema:
        type: string
    ETag:
      description: "Identifies the present settings of a user or a schedule. Send\
        \ it as `If-Match` with a PUT or a DELETE, which then gets 412 if somebody\
        \ has changed them since."
      schema:
        type: string
    Iggy-Durability:
      description: "The durability that the write has reached: `replicated`, `persisted`\
        \ or `archived`, or `none` with `ack=none`."
      schema:
        type: string
    Iggy-View:
      description: "Always 0, for Iggy's clients. Requests with a login get it."
      schema:
        type: integer
        format: int64
    Keptlog-Ack:
      description: "With the parameter `ack`, and with an SQS delete: the members\
        \ of its receipt, as `name=value`. An error has it too if the acknowledgement\
        \ has succeeded."
      schema:
        type: string
    Keptlog-Batch:
      description: "With `Accept: application/octet-stream`: the batch of a last job,\
        \ such as `from_offset=0, total=40, failed=1`."
      schema:
        type: string
    Keptlog-Checks-Partitions:
      description: '`true` if every broker accepts `Keptlog-Expected-Partitions`.
        It is missing during a rolling upgrade from 0.9.0.'
      schema:
        type: string
    Keptlog-Claim-Id:
      description: "With `Accept: application/octet-stream`: the id of the claim."
      schema:
        type: string
    Keptlog-Content-Type:
      description: "With `Accept: application/octet-stream`: the content type exactly\
        \ as it was stored, if it is plain text of up to 1 KiB."
      schema:
        type: string
    Keptlog-Content-Type-Base64:
      description: Replaces `Keptlog-Content-Type` if the content type is not plain
        text.
      schema:
        type: string
    Keptlog-Count:
      description: "With `Accept: application/octet-stream`: the number of payloads."
      schema:
        type: integer
        format: int32
    Keptlog-Cursor:
      description: "The cursor for the next read, if the reply consists of lines.\
        \ A reply in the binary form has it if it has several pages, the last one\
        \ is full, and the cursor is at most 2 KiB long."
      schema:
        type: string
    Keptlog-Delivery-Count:
      description: "With `Accept: application/octet-stream`: how often the message\
        \ was delivered, including this time."
      schema:
        type: integer
        format: int32
    Keptlog-Development:
      description: "`true` if `keptlog dev` has started this server, which then needs\
        \ no login."
      schema:
        type: string
    Keptlog-Epoch:
      description: "With `Accept: application/octet-stream`: the partition's epoch.\
        \ Send it with the next poll to learn whether a recovery has removed messages."
      schema:
        type: integer
        format: uint64
    Keptlog-First-Offset:
      description: "With `Accept: application/octet-stream`: the offset of the first\
        \ payload."
      schema:
        type: integer
        format: uint64
    Keptlog-Gap:
      description: "With `Accept: application/octet-stream`: messages that no longer\
        \ exist, as `from=0, to=40, reason=retention`. `to` is exclusive. A claim\
        \ can have several of these headers."
      schema:
        type: string
    Keptlog-Key:
      description: "With `Accept: application/octet-stream`: the key of the message,\
        \ if it is plain text of up to 1 KiB."
      schema:
        type: string
    Keptlog-Key-Base64:
      description: Replaces `Keptlog-Key` if the key is not plain text.
      schema:
        type: string
    Keptlog-Lease-Expired:
      description: "With `Accept: application/octet-stream`: `true` if an earlier\
        \ lease on this message has run out, and otherwise absent."
      schema:
        type: boolean
    Keptlog-Lease-Ms:
      description: "With `Accept: application/octet-stream`: the lease in milliseconds."
      schema:
        type: integer
        format: int64
    Keptlog-Max-Event-Bytes:
      description: "In the reply to a request without events: how large an event's\
        \ payload may be."
      schema:
        type: integer
        format: int32
    Keptlog-Next-Offset:
      description: "With `Accept: application/octet-stream`: the offset for the next\
        \ poll."
      schema:
        type: integer
        format: uint64
    Keptlog-Offset:
      description: "With `Accept: application/octet-stream`: the offset of the message."
      schema:
        type: integer
        format: int64
    Keptlog-Order:
      description: "With the parameter `prefetch`: the group's order, which is `key`,\
        \ `partition` or `none`."
      schema:
        type: string
    Keptlog-Partition:
      description: "With `Accept: application/octet-stream`: the partition of the\
        \ message."
      schema:
        type: integer
        format: int32
    Keptlog-Partitions-Count:
      description: "How many partitions the topic has, for senders that choose partitions\
        \ and may not read the topic."
      schema:
        type: integer
        format: int32
    Keptlog-Purge-Tag:
      description: "Changes with each purge of the stream or the topic. Send it as\
        \ `If-Match` with a purge, which then happens only once."
      schema:
        type: string
    Keptlog-Receipt:
      description: "With an SQS send: where its messages are and what they have survived,\
        \ as `name=value`. There is one for each partition."
      schema:
        type: string
    Keptlog-Stored-Compression:
      description: "The topic's compression, if it has one and the request was in\
        \ the binary form. Compressing requests is then worthwhile."
      schema:
        type: string
    Keptlog-Task-Payload:
      description: "In the reply to a request without events: `json-object` if an\
        \ event with a task must be a JSON object."
      schema:
        type: string
    Keptlog-Warning:
      description: "Something in the request may not have the effect that its sender\
        \ expects. Each warning is a header of its own, in the form `code; reason=\"\
        A sentence.\"`, and a reply has at most eight."
      schema:
        type: string
    Retry-After:
      description: The seconds to wait before the request is repeated.
      schema:
        type: integer
        format: int32
    WWW-Authenticate:
      description: "`Bearer`. The paths of events also offer `Basic`, for senders\
        \ that log in only when they are asked to."
      schema:
        type: string
    WebHook-Allowed-Origin:
      description: Always `*`. An inbox answers the OPTIONS handshake of CloudEvents
        with it.
      schema:
        type: string
    WebHook-Allowed-Rate:
      description: Always `*`. An inbox answers the OPTIONS handshake of CloudEvents
        with it.
      schema:
        type: string
    X-Request-Id:
      description: "Identifies the request in the server's logs. If the client sent\
        \ this header with at most 64 letters, digits and `-_.:`, every reply returns\
        \ it. Otherwise the server generates an id for errors and audited requests."
      schema:
        type: string
    x-amzn-RequestId:
      description: "With every SQS reply: the value of `X-Request-Id`, where AWS clients\
        \ look for it."
      schema:
        type: string
    x-amzn-query-error:
      description: "With an SQS error: its code, followed by `;Sender`."
      schema:
        type: string
  responses:
    Refused400:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: "The request is not valid, or not possible. Nothing was changed."
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused401:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The credentials are missing or not valid.
      headers:
        WWW-Authenticate:
          $ref: "#/components/headers/WWW-Authenticate"
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused403:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The user lacks the permission. Says nothing about whether the resource
        exists.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused404:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The resource does not exist.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused406:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The reply is not available in any format that the Accept header
        allows.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused408:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The request body did not arrive in time. Nothing was changed.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused409:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The producer's sequence or epoch is not the expected one. Nothing
        was stored.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused412:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: "Available only in a cluster, or not possible in its current state."
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused413:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The request body is too large. Nothing was changed.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused415:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The content type is not supported.
      headers:
        Accept-Encoding:
          $ref: "#/components/headers/Accept-Encoding"
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused429:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: Too many requests; retry after the time in Retry-After.
      headers:
        Retry-After:
          $ref: "#/components/headers/Retry-After"
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused500:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: "An fsync failed and the outcome is unknown, or the requested data\
        \ is damaged."
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused503:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: "Temporarily unavailable: the server is busy or shutting down,\
        \ the partition is fenced, or there is no quorum. Nothing was changed."
      headers:
        Retry-After:
          $ref: "#/components/headers/Retry-After"
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused504:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: Timed out. It is unknown whether the change was made. After archive_timeout
        the messages are stored.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
    Refused507:
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
      description: The disk is full; nothing was changed.
      headers:
        X-Request-Id:
          $ref: "#/components/headers/X-Request-Id"
  schemas:
    AccessKeyInfo:
      type: object
      properties:
        access_key_id:
          type: string
        account_id:
          type: string
          description: The stream's id as 12 digits. It is part of every queue's URL.
        created_at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        expiry_at:
          type:
          - integer
          - "null"
          format: int64
          description: Microseconds since the epoch; absent if the key never expires.
        name:
          type: string
        secret_access_key:
          type:
          - string
          - "null"
          description: Only when the key is created.
        stream:
          type: string
        user:
          type: string
    AccessToken:
      type: object
      properties:
        expiry:
          type: integer
          format: int64
          description: "Expiry, in seconds since the epoch."
        token:
          type: string
          description: "Send it as 'Authorization: Bearer <token>'."
    AffectedGroup:
      type: object
      properties:
        id:
          type: integer
          format: int32
        name:
          type: string
        queue:
          type:
          - string
          - "null"
          description: "The group's name as an SQS queue, if it is one."
        stream_id:
          type: integer
          format: int32
        stream_name:
          type: string
        topic_id:
          type: integer
          format: int32
        topic_name:
          type: string
    AllGroupsReply:
      type: object
      properties:
        groups:
          type: array
          items:
            $ref: "#/components/schemas/GroupOfTopic"
        more:
          type: boolean
          description: "Whether there are more than these 1,000."
    AllSchedules:
      type: object
      properties:
        more:
          type: boolean
          description: "Whether topics were left out, because the list had 1,000 schedules\
            \ or had taken 10 s."
        topics:
          type: array
          description: Only topics that have schedules.
          items:
            $ref: "#/components/schemas/TopicSchedules"
    AnyJobState:
      oneOf:
      - $ref: "#/components/schemas/JobState"
      - $ref: "#/components/schemas/JobEnd"
    ApplyDefinitions:
      type: object
      example:
        text: "streams: {shop: {queues: {mails: {lease: 60s}}}}"
        dry_run: true
      properties:
        dry_run:
          type:
          - boolean
          - "null"
          description: Only reports the changes.
        location:
          type:
          - string
          - "null"
          description: "The machine and the path of the file, which help to recognise\
            \ one that has no name. The server reads nothing from there."
          example: laptop:/srv/shop/keptlog.yaml
        text:
          type: string
          description: "The file, in YAML or JSON."
          example: "streams: {shop: {}}"
        variables:
          type:
          - object
          - "null"
          additionalProperties:
            type: string
          description: "The value of each reference in the file, by the text between\
            \ its braces without a default. The server looks up none itself."
      required:
      - text
    Archive:
      type: object
      description: The second place of a node or a cluster.
      properties:
        behind:
          $ref: "#/components/schemas/AtRisk"
          description: The messages of the whole server that are not in the archive.
        last_commit:
          type:
          - string
          - "null"
          format: date-time
          description: The moment that a restore would bring back. An idle server
            makes no new commits.
        last_verified:
          type:
          - string
          - "null"
          format: date-time
          description: When the archive was last read back and found intact.
        problems:
          type: array
          items:
            type: string
        protects:
          type: boolean
          description: "Whether a restore after the loss of the disk would bring back\
            \ everything but 'behind'. Not before the first upload is complete, and\
            \ not on the data's own device."
        single_writer:
          type: boolean
          description: "The store has no conditional writes, so it cannot fence a\
            \ second server."
        state:
          type: string
          description: "starting, running, failing (it keeps trying), or refused (the\
            \ archive belongs to another data directory)."
          example: running
    ArchiveOverview:
      type: object
      description: All members are null on a server without an archive.
      properties:
        archive:
          oneOf:
          - $ref: "#/components/schemas/Archive"
          - type: "null"
        keep_seconds:
          type:
          - integer
          - "null"
          format: int64
          description: "How far back a restore is meant to go: keptlog.archive.keep."
        location:
          type:
          - string
          - "null"
          description: The directory or the bucket.
          example: s3://backups/keptlog/
        restorable_from:
          type:
          - string
          - "null"
          format: date-time
          description: The oldest moment that can be restored. The newest is last_commit.
        restorable_from_unknown:
          type:
          - string
          - "null"
          description: Why restorable_from is not known.
        system_user:
          type:
          - string
          - "null"
          description: "For a directory, the user of the operating system as whom\
            \ this server writes to it."
          example: keptlog
    AtRisk:
      type: object
      properties:
        age_millis:
          type: integer
          format: int64
        bytes:
          type: integer
          format: int64
        messages:
          type: integer
          format: int64
    AttentionItem:
      type: object
      description: "A finding, with the group, the bookie or the other subject that\
        \ it is about, if any."
      properties:
        advice:
          type: string
          description: "What to do about it, for people."
          example: "Start its workers, and check that they use its name."
        bookie:
          type:
          - string
          - "null"
        group:
          oneOf:
          - $ref: "#/components/schemas/AffectedGroup"
          - type: "null"
        reason:
          type: string
          description: For programs. Later releases may add reasons.
          example: no_worker
        severity:
          type: string
          description: critical or warning.
          example: critical
        subject:
          oneOf:
          - $ref: "#/components/schemas/FindingSubject"
          - type: "null"
        text:
          type: string
          description: For people.
          example: "no worker, and 50 jobs waiting for up to 2 min"
    AttentionReply:
      type: object
      properties:
        findings:
          type: array
          description: The worst first. Empty if all is well.
          items:
            $ref: "#/components/schemas/AttentionItem"
    BalanceReply:
      type: object
      description: What has become of the jobs since the group was last reset. The
        other members add up to given.
      properties:
        discarded:
          type: integer
          format: int64
          description: "Purged, or deleted in their dead letter queue."
        done:
          type: integer
          format: int64
          description: Acknowledged by a worker.
        given:
          type: integer
          format: int64
        handed_over:
          type: integer
          format: int64
          description: "Moved to another queue, or left to it."
        lost:
          type: integer
          format: int64
          description: Including the losses that were cleared.
        open:
          type: integer
          format: int64
          description: "Not finished, including scheduled jobs and dead letters."
        skipped:
          type: integer
          format: int64
          description: "Skipped by an operator, or by on_dead_letter."
    BarrierReply:
      type: object
      description: Everything before end_offset was appended before the call and is
        now on stable storage.
      properties:
        archived_end_offset:
          type:
          - integer
          - "null"
          format: uint64
          description: "Only on a server with an archive: everything before it is\
            \ there too."
          minimum: 0
        end_offset:
          type: integer
          format: uint64
          minimum: 0
        epoch:
          type: integer
          format: uint64
          minimum: 0
        partition_id:
          type: integer
          format: int32
        persisted_end_offset:
          type: integer
          format: uint64
          minimum: 0
    BlockedMessage:
      type: object
      properties:
        delivery_count:
          type: integer
          format: int32
        key:
          type:
          - string
          - object
          - "null"
          description: "Text, an object with the member base64 for other bytes, or\
            \ null."
        message_id:
          type:
          - string
          - "null"
          description: Send it with a retry or skip. It is null if the message cannot
            be read.
        offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        reason:
          type: string
    BlockingKey:
      type: object
      properties:
        key:
          type:
          - string
          - object
          - "null"
          description: "Text, an object with the member base64 for other bytes, or\
            \ null."
        offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        waiting:
          type: integer
          format: int32
          description: "The messages that wait for it or for its key's limit, as far\
            \ as the group has looked ahead."
    BookieReply:
      type: object
      description: "A bookie that is registered, or that ledgers refer to. Metrics\
        \ that it does not report are absent."
      properties:
        add_millis:
          type:
          - number
          - "null"
          format: double
          description: "Mean time of this broker's latest writes, if any."
          example: 1.2
        adds_in_progress:
          type:
          - integer
          - "null"
          format: int64
          description: Entries being written.
        auditor_under_replicated_ledgers:
          type:
          - integer
          - "null"
          format: int64
          description: Under-replicated ledgers on all bookies; only if BookKeeper's
            auditor runs here.
        decides_for:
          type: array
          description: "Ids of this broker's streams whose acknowledgements usually\
            \ wait for this bookie, because it is the Qa-th to answer."
          example:
          - 1
          items:
            type: integer
            format: int32
        disk_free_bytes:
          type:
          - integer
          - "null"
          format: int64
          description: Free space on all its disks for ledgers.
          example: 412316860416
        disk_used_ratio:
          type:
          - number
          - "null"
          format: double
          description: "How full its fullest disk for ledgers is, from 0 to 1."
          example: 0.42
        force_write_queue:
          type:
          - integer
          - "null"
          format: int64
          description: Write groups that wait for an fsync of the journal.
        id:
          type: string
          example: 10.0.0.1:3181
        journal_sync:
          type: string
          description: "Whether the bookie syncs its journal before it acknowledges\
            \ a write: synced, not_synced, or unverified when its configuration cannot\
            \ be read. Only synced bookies store messages of persisted topics."
          example: synced
        journal_sync_p50_millis:
          type:
          - number
          - "null"
          format: double
          description: "Journal fsync latency, p50."
          example: 0.4
        journal_sync_p99_millis:
          type:
          - number
          - "null"
          format: double
          description: "Journal fsync latency, p99."
          example: 6.5
        rack:
          type:
          - string
          - "null"
          description: Absent when no rack is configured.
          example: /rack-a
        status:
          type: string
          description: "up, read_only or down: reported by its metrics; no_answer:\
            \ registered, but its metrics cannot be read; unknown: not asked yet,\
            \ or not reported; away: not registered."
          example: up
        under_replicated_ledgers:
          type: integer
          format: int64
          description: Ledgers that BookKeeper marked because copies on this bookie
            are missing.
        writable:
          type: boolean
          description: Whether it accepts new ledgers.
    CacheMetrics:
      type: object
      properties:
        hit_ratio:
          type: number
          format: double
        hits:
          type: integer
          format: uint64
          minimum: 0
        misses:
          type: integer
          format: uint64
          minimum: 0
    ChangeIdentitiesRequest:
      type: object
      example:
        identities: []
      properties:
        identities:
          type: array
          items:
            $ref: "#/components/schemas/IdentityBody"
      required:
      - identities
    ChangePasswordRequest:
      type: object
      properties:
        current_password:
          type: string
          example: a long password
        new_password:
          type: string
          description: 3 to 100 bytes.
          example: a longer password
      required:
      - current_password
      - new_password
    ChangePermissionsRequest:
      type: object
      example:
        permissions:
          global:
            read_streams: true
            send_messages: true
      properties:
        permissions:
          oneOf:
          - $ref: "#/components/schemas/Permissions"
          - type: "null"
    Claim:
      type: object
      properties:
        batches:
          type: array
          description: "Only if the claim has last jobs, and one for each."
          items:
            type: object
            properties:
              failed:
                type: integer
                format: int32
                description: "How many of them are dead letters, or have ended without\
                  \ being done. The rest are done."
              from_offset:
                type: integer
                format: int64
                description: The other jobs of the batch have the offsets from here
                  up to the last job.
              offset:
                type: integer
                format: int64
                description: The offset of the last job.
              total:
                type: integer
                format: int32
                description: The number of other jobs.
            required:
            - failed
            - from_offset
            - offset
            - total
        claim_id:
          type: string
        events:
          type: array
          items:
            $ref: "#/components/schemas/Event"
        failed_for_good:
          type: array
          description: "Only from POST …/work?on_dead=true. The offsets of the jobs\
            \ that have no try left, and come only for their hooks."
          items:
            type: integer
            format: int64
        gaps:
          type: array
          items:
            $ref: "#/components/schemas/EventGap"
        last_delivery:
          type: boolean
          description: "Only if true, or with lease_expired: whether a message of\
            \ this claim has reached max_deliveries."
        last_reasons:
          type: object
          additionalProperties:
            type: string
          description: "Only from POST …/work. It has, by offset, the reason with\
            \ which a job last came back."
        lease_expired:
          type: boolean
          description: "Only if true: the one message of this claim comes alone, because\
            \ a lease on it has run out."
        lease_ms:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        prefetched:
          type: boolean
          description: "Only if true, and only from POST …/work. If the lease runs\
            \ out, the delivery counts for none of the jobs."
      required:
      - claim_id
      - events
      - gaps
      - lease_ms
      - partition_id
    ClaimReceipt:
      type: object
      properties:
        cancelled:
          type: array
          description: "Only after an extension, if jobs of the claim are cancelled:\
            \ their offsets. Stop and release them."
          items:
            type: integer
            format: int64
        copies:
          type: integer
          format: int32
        durability:
          type: string
          enum:
          - replicated
          - persisted
        entry_id:
          type: integer
          format: int64
          description: Only in a cluster.
        lease_ms:
          type: integer
          format: int64
          description: Only after an extension.
        ledger_id:
          type: integer
          format: int64
          description: Only in a cluster.
        messages:
          type: integer
          format: int32
          description: How many messages the call was about.
        partition_id:
          type: integer
          format: int32
        stored_in:
          type: string
          enum:
          - page_cache
          - stable_storage
          - ack_quorum
        stored_offset:
          type:
          - integer
          - "null"
          format: int64
          description: The group's last offset with no unfinished message before it.
      required:
      - copies
      - durability
      - messages
      - partition_id
      - stored_in
    ClearedReply:
      type: object
      properties:
        count:
          type: integer
          format: int64
          description: The lost messages that were counted until now.
    ClientReply:
      type: object
      description: A user at an address that made a request in the last five minutes.
      properties:
        address:
          type: string
          example: 127.0.0.1
        client_id:
          type: integer
          format: int64
        consumer_groups:
          type:
          - array
          - "null"
          description: Only when a single client is requested.
          items:
            $ref: "#/components/schemas/GroupMembership"
        consumer_groups_count:
          type: integer
          format: int32
        transport:
          type: string
          example: http
        user_id:
          type: integer
          format: int32
    ClusterNode:
      type: object
      properties:
        endpoints:
          $ref: "#/components/schemas/NodeEndpoints"
        ip:
          type: string
          example: 127.0.0.1
        name:
          type: string
          example: keptlog-1
        replica_id:
          type: integer
          format: int32
          description: The node's position in this list.
        role:
          type: string
          description: leader or follower.
          example: leader
        status:
          type: string
          description: "Always healthy, for Iggy's clients. A broker that has died\
            \ stays in the list until its ZooKeeper session ends. GET /cluster/status\
            \ tells whether the brokers answer."
          example: healthy
    ClusterReply:
      type: object
      description: The nodes of the cluster. A single node is a cluster of one.
      properties:
        name:
          type: string
          example: single-node
        nodes:
          type: array
          items:
            $ref: "#/components/schemas/ClusterNode"
    ClusterStatusReply:
      type: object
      properties:
        healing:
          oneOf:
          - $ref: "#/components/schemas/HealingReply"
          - type: "null"
        nodes:
          type: array
          description: Empty if ZooKeeper and the bookies run separately.
          items:
            $ref: "#/components/schemas/NodeRolesReply"
        oldest_check_seconds:
          type:
          - integer
          - "null"
          format: int64
          description: Every copy was written or read for damage within this time.
            Absent until all have been read once.
          example: 86400
        reasons:
          type: array
          description: Sentences that say why not.
          items:
            type: string
        redundant:
          type: boolean
          description: "Whether any one node could be lost now, without losing a message\
            \ or the service."
    Confirmation:
      type: object
      description: Where the messages are and which failures they survive (the receipt).
      properties:
        archived_end_offset:
          type:
          - integer
          - "null"
          format: uint64
          description: Only on a server with an archive. Everything in the partition
            before it is there too.
          minimum: 0
        base_offset:
          type: integer
          format: uint64
          example: 40
          minimum: 0
        copies:
          type: integer
          format: int32
          description: Number of proven copies.
          example: 1
        durability:
          type: string
          description: "The durability reached: replicated, persisted or archived."
          example: persisted
        end_offset:
          type: integer
          format: uint64
          description: "Exclusive. For an idempotent producer, the range can be longer\
            \ than the request, and then contains its messages among others. It can\
            \ also be shorter: then it contains the last messages, and the ones before\
            \ were stored earlier."
          example: 42
          minimum: 0
        entry_id:
          type:
          - integer
          - "null"
          format: int64
          description: Only in a cluster.
        epoch:
          type: integer
          format: uint64
          description: Epoch of the server that wrote them; it increases with each
            start.
          example: 7
          minimum: 0
        ledger_id:
          type:
          - integer
          - "null"
          format: int64
          description: Only in a cluster.
        message_id:
          type:
          - string
          - "null"
          format: uuid
          description: "Only for a request with a single event. A repeat has the id\
            \ of the stored event, or none if that event is gone."
        partition_id:
          type: integer
          format: int32
          example: 2
        persisted_end_offset:
          type: integer
          format: uint64
          description: Everything in the partition before it is on stable storage.
          example: 42
          minimum: 0
        stored_in:
          type: string
          description: "page_cache, stable_storage or ack_quorum."
          example: stable_storage
        stream_id:
          type: integer
          format: int32
          example: 0
        time:
          type: string
          format: date-time
          description: "Only for a single event or with ids: the time of the append.\
            \ A repeat lacks it if its events are gone."
        topic_id:
          type: integer
          format: int32
          example: 0
    Confirmations:
      type: object
      description: "Where the messages were stored, and how durable they are."
      properties:
        cancelled:
          type: array
          description: "Only for a repeat with group: the indexes of the events whose\
            \ jobs were cancelled, if there are any."
          items:
            type: integer
            format: int32
        confirmations:
          type: array
          items:
            $ref: "#/components/schemas/Confirmation"
        message_id:
          type:
          - string
          - "null"
          format: uuid
          description: "Only for a request with a single event: the same id as in\
            \ its confirmation."
        message_ids:
          type: array
          description: "Only with ids: each event's id, in the order of the request.\
            \ A repeat has null for an event that is gone."
          items:
            type:
            - string
            - "null"
            format: uuid
        offsets:
          type: array
          description: "Only with ids: each event's offset."
          items:
            type: integer
            format: int64
        partition_ids:
          type: array
          description: "Only with ids: each event's partition."
          items:
            type: integer
            format: int32
        stored_lines:
          type:
          - integer
          - "null"
          format: int64
          description: "Only for lines and CSV: the number of lines or records stored,\
            \ counted from the first. After an error, some later ones may be stored\
            \ too."
          example: 100000
    ConsumerId:
      type:
      - integer
      - string
      description: "A number up to 4294967295, or a name."
      example: billing
    ConsumerLag:
      type: object
      description: "The lag of one consumer, also counting the partitions in which\
        \ it has no offset."
      properties:
        attention:
          type: array
          description: The problems of this reader. A group has more in its own reply.
          items:
            $ref: "#/components/schemas/Finding"
        complete:
          type: boolean
          description: False if a partition could not be asked in time; the counts
            may then be too low.
        consumer_id:
          type: integer
          format: int64
        consumer_kind:
          type: string
          example: consumer
        consumer_name:
          type:
          - string
          - "null"
          example: billing
        holds_back_retention:
          type: boolean
          description: Whether messages that are due for deletion are kept for it.
        lag_messages:
          type: integer
          format: int64
          description: Messages that can be read and are not finished.
        lag_seconds:
          type: number
          format: double
          description: Age of the oldest of them.
        partitions_without_offset:
          type: integer
          format: int32
    ConsumerPosition:
      type: object
      description: The position of one consumer in one partition.
      properties:
        consumer_id:
          type: integer
          format: int64
          description: "The consumer's number. For a name, this is its hash."
        consumer_kind:
          type: string
          description: consumer or consumer_group.
          example: consumer
        consumer_name:
          type:
          - string
          - "null"
          description: "The name under which the consumer stored its offset. Absent\
            \ if it used a number, or if it was last stored by a version that did\
            \ not keep names."
          example: billing
        current_offset:
          type: integer
          format: uint64
          description: "Offset of the newest visible message, or 0 when there is none."
          minimum: 0
        lag:
          type: integer
          format: uint64
          description: Readable messages after the stored offset.
          minimum: 0
        partition_id:
          type: integer
          format: int32
        stored_offset:
          type: integer
          format: uint64
          minimum: 0
    ConsumersReply:
      type: object
      description: "The consumers of a topic that have a stored offset, and their\
        \ lag."
      properties:
        consumers:
          type: array
          items:
            $ref: "#/components/schemas/ConsumerPosition"
        more:
          type: boolean
          description: "Whether some are missing: there are more than 10,000, or it\
            \ took too long."
        totals:
          type: array
          description: "The same consumers, each over all partitions."
          items:
            $ref: "#/components/schemas/ConsumerLag"
    CopyCounts:
      type: object
      description: "Copies of each entry in the range, by what the bookies answered."
      properties:
        absent:
          type: integer
          format: int32
        corrupt:
          type: integer
          format: int32
          description: "The digest does not match, or the bookie cannot read it."
        present:
          type: integer
          format: int32
        unreachable:
          type: integer
          format: int32
          description: "The bookie does not answer, or cannot tell."
    CreateAccessKey:
      type: object
      example:
        stream: orders
        name: web
      properties:
        name:
          type: string
          description: 1 to 64 bytes.
          example: web
        stream:
          type: string
          description: The name or the id of the stream.
          example: orders
        user:
          type:
          - string
          - "null"
          description: "The name or the id of the owner. Default: the user in the\
            \ path, or else you."
      required:
      - name
      - stream
    CreateGroup:
      type: object
      properties:
        implicit:
          type:
          - boolean
          - "null"
          description: "True if a worker or a reader creates the group only because\
            \ it is missing. That gets 404 on a topic that was made for a queue, where\
            \ a misspelled name would run the finished jobs again."
          example: false
        name:
          type: string
          description: "1 to 255 bytes of UTF-8, without control characters."
          example: billing
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "order (key, partition or none), start (first, now or a time),\
            \ lease, backoff, backoff_max, max_deliveries, dead_letter_topic, dead_letter_queue,\
            \ on_dead_letter (block or skip), delay, paused, pause_after, rate_limit\
            \ (such as 10/s), max_in_flight, rate_limit_per_key, max_in_flight_per_key,\
            \ fair, result_expiry, queue. Durations need a unit."
          example:
            lease: 1m
            max_deliveries: 5
        protects_jobs:
          type:
          - boolean
          - "null"
          description: "Whether retention keeps the group's unfinished jobs from its\
            \ creation on. A group with options always does that, and any other one\
            \ from its first claim."
          example: true
      required:
      - name
    CreateInbox:
      type: object
      example:
        name: github
        id_from: X-GitHub-Delivery
        keep_headers:
        - X-GitHub-Event
      properties:
        id_from:
          type:
          - string
          - "null"
          description: "A header with the id of a request, or a JSON pointer to the\
            \ id of each event. A repeat within the topic's idempotency_window is\
            \ not stored, whatever its body."
        keep_headers:
          type:
          - array
          - "null"
          description: Request headers to store with the events.
          items:
            type: string
        key_from:
          type:
          - string
          - "null"
          description: "A JSON pointer to each event's key, such as /customer/id."
        name:
          type: string
          description: 1 to 255 bytes.
          example: github
        split:
          type:
          - string
          - "null"
          description: "lines, csv, array or none. By default the content type decides."
      required:
      - name
    CreatePartitions:
      type: object
      properties:
        dry_run:
          type:
          - boolean
          - "null"
          description: "Changes nothing, but gets the same refusal or warning."
          example: false
        partitions_count:
          type: integer
          format: int64
          description: 1 to 1000.
          example: 2
      required:
      - partitions_count
    CreateQueue:
      type: object
      example:
        name: mails
        options:
          lease: 1m
      properties:
        name:
          type: string
          description: "1 to 80 letters, digits, '-' and '_'. The name of a FIFO queue\
            \ ends in .fifo."
          example: mails
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "The options of a group, except queue."
        tags:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "Tags, as SQS has them. With keptlog-task-payload set to json-object,\
            \ a job that names a task is refused unless its payload is a JSON object."
        topic:
          type:
          - string
          - "null"
          description: "The name or the id of an existing topic. Default: a new topic\
            \ with the queue's name."
      required:
      - name
    CreateReadLink:
      type: object
      description: "expiry is the link's lifetime: a duration with its unit, from\
        \ 1s to 1d. Default 1h."
      example:
        expiry: 15m
      properties:
        expiry:
          oneOf:
          - $ref: "#/components/schemas/OptionText"
          - type: "null"
    CreateSnsTopic:
      type: object
      example:
        name: news
      properties:
        attributes:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "By their names in SNS, such as ContentBasedDeduplication."
        name:
          type: string
          description: "Letters, digits, '-' and '_'. The name of a FIFO topic ends\
            \ in .fifo."
          example: news
        tags:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
      required:
      - name
    CreateTokenRequest:
      type: object
      example:
        name: build
        expiry: 0
      properties:
        expiry:
          type:
          - integer
          - "null"
          format: uint64
          description: "Lifetime in microseconds. 0 or absent: the server's default\
            \ (never expires). 18446744073709551615: never expires."
          minimum: 0
        name:
          type: string
          description: 3 to 30 bytes.
          example: build
        user:
          type:
          - string
          - "null"
          description: "The name or the id of the owner. Default: the user in the\
            \ path, or else you."
      required:
      - name
    CreateTopic:
      type: object
      description: A new topic. Unknown options are refused.
      properties:
        compression_algorithm:
          type:
          - string
          - "null"
          description: none or gzip. It is only remembered; stored_compression compresses.
          example: none
        max_topic_size:
          type:
          - integer
          - "null"
          format: uint64
          description: "Bytes. 0: the server's default. 18446744073709551615: unlimited."
          example: 0
          minimum: 0
        message_expiry:
          type:
          - integer
          - "null"
          format: uint64
          description: "Retention in microseconds. 0: the server's default. 18446744073709551615:\
            \ unlimited."
          example: 0
          minimum: 0
        name:
          type: string
          description: "1 to 255 bytes of UTF-8, without control characters."
          example: events
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: Options by key; see GET /options/topic. They take precedence
            over the members above.
          example:
            durability: persisted
            segment_size: 128 MiB
        partitions_count:
          type:
          - integer
          - "null"
          format: int64
          description: 0 to 1000. Default 1.
          example: 1
      required:
      - name
    CreateUserRequest:
      type: object
      example:
        username: orders-writer
        password: a long password
        permissions:
          global:
            read_streams: true
            send_messages: true
      properties:
        identities:
          type:
          - array
          - "null"
          items:
            $ref: "#/components/schemas/IdentityBody"
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "Must be empty: there are no user options."
          example: {}
        password:
          type:
          - string
          - "null"
          description: 3 to 100 bytes. Required unless the user has identities.
          example: a long password
        permissions:
          oneOf:
          - $ref: "#/components/schemas/Permissions"
          - type: "null"
        status:
          type:
          - string
          - "null"
          description: Default active.
          enum:
          - active
          - inactive
          - null
        username:
          type: string
          description: 3 to 50 bytes.
          example: orders-writer
      required:
      - username
    Declare:
      type: object
      example:
        options:
          lease: 1m
      properties:
        dry_run:
          type:
          - boolean
          - "null"
          description: "For the mode once: changes nothing, and lists the options\
            \ that differ, whoever may change them."
        mode:
          type:
          - string
          - "null"
          description: "A worker says start, and then repeat with the User-Agent of\
            \ its claims. The default is once, which drops nothing."
          enum:
          - once
          - start
          - repeat
          - null
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: The options that the code names. start is ignored.
        schedules:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/DeclaredSchedule"
          description: "A worker's schedules by name, at most 1,000."
        tasks:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/DeclaredTask"
          description: "A task worker's tasks by name. With this member, a queue gets\
            \ the defaults of the task libraries that nobody has set."
    Declared:
      type: object
      properties:
        changes:
          type: array
          items:
            $ref: "#/components/schemas/DeclaredChange"
        options:
          type: object
          additionalProperties:
            type: string
          description: "All options of the group, as they are now."
        repeat_after:
          type: string
          description: A worker repeats its declaration after this time.
          example: 15s
        task_defaults:
          type: object
          additionalProperties:
            type: string
          description: The max_deliveries and backoff that the group does not enforce.
            The worker uses them for each task without its own.
        warnings:
          type: array
          description: Sentences for the program's log.
          items:
            type: string
    DeclaredChange:
      type: object
      properties:
        from:
          type: string
          description: "An option's value before. For a schedule: running, paused,\
            \ or empty for none."
        kind:
          type: string
          enum:
          - option
          - schedule
        name:
          type: string
        text:
          type: string
          description: A sentence for the program's log.
        to:
          type: string
          description: The same afterwards.
    DeclaredSchedule:
      type: object
      description: "The settings of a schedule, as for setting one."
      properties:
        content_type:
          type:
          - string
          - "null"
        cron:
          type:
          - string
          - "null"
        every:
          type:
          - string
          - "null"
        expires:
          type:
          - string
          - "null"
        headers:
          type:
          - object
          - "null"
          additionalProperties:
            type: string
        key:
          type:
          - string
          - "null"
        payload:
          type:
          - string
          - "null"
        task:
          type:
          - string
          - "null"
        unique:
          type:
          - boolean
          - "null"
        zone:
          type:
          - string
          - "null"
    DeclaredTask:
      type: object
      properties:
        max_deliveries:
          type:
          - integer
          - "null"
          format: int32
          description: The task's own limit of tries.
        on_dead:
          type:
          - boolean
          - "null"
          description: "Whether it has a hook, which needs one more delivery."
    DecommissionReply:
      type: object
      description: "What the loss of a bookie would mean, based on the metadata of\
        \ all ledgers (messages, consumer offsets, producers) and the bookies that\
        \ are alive now. To learn how many copies really exist, ask for the depth\
        \ of a partition."
      properties:
        alive:
          type: boolean
        id:
          type: string
          example: 10.0.0.1:3181
        last_copies:
          type: array
          description: "Ledgers with entries that no other live bookie should have,\
            \ and the labels that say what they belong to; at most 1000."
          items:
            $ref: "#/components/schemas/LastCopies"
        ledgers:
          type: integer
          format: int64
          description: Ledgers with entries on this bookie.
        safe:
          type: boolean
          description: Whether streams and last_copies are empty.
        streams:
          type: array
          description: "Streams that could no longer create ledgers, because too few\
            \ bookies, or too few racks where racks are enforced, would be left."
          items:
            $ref: "#/components/schemas/StrandedStream"
        under_replicated:
          type: integer
          format: int64
          description: Ledgers that would have fewer than Qw copies until they are
            replicated again.
        writable_others:
          type: integer
          format: int32
          description: Other bookies that accept new ledgers.
    DefinitionChange:
      type: object
      properties:
        action:
          type: string
          description: "create, update, or delete for a token or an access key that\
            \ a list has dropped."
        details:
          type: array
          description: "The differences, for people to read."
          items:
            type: string
        kind:
          type: string
          description: "stream, topic, group, queue, sns_topic, subscription, inbox,\
            \ schedule, user, access_key or token."
        name:
          type: string
          description: "With the names of its parents, such as shop/orders/billing."
    DefinitionsOutcome:
      type: object
      properties:
        changes:
          type: array
          items:
            $ref: "#/components/schemas/DefinitionChange"
        undeclared:
          type: array
          description: "These exist although the file does not name them, and stay\
            \ as they are."
          items:
            $ref: "#/components/schemas/UndeclaredResource"
        warnings:
          type: array
          items:
            type: string
    DepthCounts:
      type: object
      description: Messages by the number of copies found.
      properties:
        at_ack_quorum:
          type: integer
          format: int64
          description: Exactly Qa copies.
        audited:
          type: integer
          format: int64
          description: Messages whose copies were checked.
        below_ack_quorum:
          type: integer
          format: int64
          description: "Fewer than Qa copies are proven, because bookies do not answer."
        below_write_quorum:
          type: integer
          format: int64
          description: Fewer than Qw copies; includes the counts below.
        lost:
          type: integer
          format: int64
          description: No bookie has a good copy.
    DepthRange:
      type: object
      description: Consecutive messages whose copies are in the same state.
      properties:
        copies:
          $ref: "#/components/schemas/CopyCounts"
        depth:
          type: string
          description: "full: Qw copies; below_write_quorum: fewer than Qw but more\
            \ than Qa; at_ack_quorum: Qa copies; below_ack_quorum: fewer than Qa are\
            \ proven; lost: all bookies have answered, and none has a good copy."
          example: at_ack_quorum
        first_entry_id:
          type: integer
          format: int64
        from_offset:
          type: integer
          format: int64
        lacking:
          type: array
          description: Bookies that should have a good copy and do not.
          items:
            $ref: "#/components/schemas/LackingBookie"
        last_entry_id:
          type: integer
          format: int64
          description: Inclusive.
        ledger_id:
          type: integer
          format: int64
        policy:
          $ref: "#/components/schemas/QuorumPolicy"
        to_offset:
          type: integer
          format: int64
          description: Exclusive.
    DepthReply:
      type: object
      description: "How many copies of each message exist, according to the bookies\
        \ that should have one. The newest entries of an open ledger are left out\
        \ until the bookies have had time to answer."
      properties:
        entries:
          type: integer
          format: int64
          description: Entries that were checked.
        next:
          type:
          - string
          - "null"
          description: The depth_from to continue with; absent at the end.
          example: 17:1000
        ranges:
          type: array
          items:
            $ref: "#/components/schemas/DepthRange"
    Disk:
      type: object
      description: "The result of probing the disk below the data directory. Software\
        \ cannot prove that a disk honours fsync, but it can detect many disks that\
        \ do not."
      properties:
        directory_sync:
          type: boolean
        doubts:
          type: array
          items:
            $ref: "#/components/schemas/DiskDoubt"
        file_system:
          type: string
          example: ext4
        free_bytes:
          type: integer
          format: int64
          description: -1 when it is unknown.
        sync:
          oneOf:
          - $ref: "#/components/schemas/SyncLatency"
          - type: "null"
        time:
          type: string
          format: date-time
        took_micros:
          type: integer
          format: int64
        verdict:
          type: string
          description: "plausible, doubtful or volatile."
          example: plausible
        write_cache:
          type:
          - string
          - "null"
          description: "The device's write cache, as reported by the kernel."
          example: write back
    DiskDoubt:
      type: object
      properties:
        code:
          type: string
          description: "volatile_file_system, container_layer, sync_too_fast, barriers_off,\
            \ remote_file_system, no_directory_sync, not_tried, sync_slow or little_space."
          example: sync_too_fast
        reason:
          type: string
    DiskVerdict:
      type: object
      properties:
        doubts:
          type: array
          example: []
          items:
            type: string
        verdict:
          type: string
          description: "plausible, doubtful or volatile; GET /durability gives the\
            \ reasons."
          example: plausible
    EntryReplication:
      type: object
      properties:
        bookies:
          type: array
          items:
            type: string
        entry_id:
          type: integer
          format: int64
        ledger_id:
          type: integer
          format: int64
    Error:
      type: object
      additionalProperties: true
      description: The body of every error response. Some errors add members.
      properties:
        code:
          type: string
          description: A stable name in snake case.
          example: stream_id_not_found
        field:
          type:
          - string
          - "null"
          description: "The member or parameter that is wrong, or null."
        id:
          type: integer
          format: int32
          description: "Apache Iggy's number for this error, or else the HTTP status."
        reason:
          type: string
          description: An explanation for people; includes the offending values.
      required:
      - code
      - field
      - id
      - reason
    Event:
      type: object
      description: "It has exactly one of data, text and base64. When it is sent,\
        \ partition_id, offset, time and job_options are ignored."
      properties:
        base64:
          type: string
          format: byte
          description: Any other payload.
        content_type:
          type: string
          example: application/json
        data:
          description: "The payload, if it is valid JSON and has a JSON content type."
        deliver_after:
          type: string
          description: "Only in a send: a duration from now, in place of deliver_at."
        deliver_at:
          type: string
          format: date-time
          description: No group gets the event before this time.
        delivery_count:
          type: integer
          format: int32
          description: "Only in a claim or a job: how often the event was delivered,\
            \ including this time."
        expires:
          type: string
          description: "Only in a send: like the parameter of this name."
        headers:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/EventValue"
        id:
          type: string
          description: The message id as a decimal number.
          example: "42"
        job_options:
          type: object
          description: The options with which the job was sent. A copy of the event
            has none.
          properties:
            batch_jobs:
              type: integer
              format: int32
              description: "Only for the last job of a batch: the number of its other\
                \ jobs, which have the offsets before it."
            expires:
              type: string
              example: 10m
            replace:
              type: string
            unique:
              type: string
              example: doc-7
        key:
          $ref: "#/components/schemas/EventValue"
        offset:
          type: integer
          format: int64
          example: 7
        other_headers:
          type: array
          description: Headers whose name is repeated or is not UTF-8.
          items:
            type: object
            properties:
              name:
                $ref: "#/components/schemas/EventValue"
              value:
                $ref: "#/components/schemas/EventValue"
        partition_id:
          type: integer
          format: int32
          example: 0
        replace:
          type: string
          description: "Only in a send: like the parameter of this name."
        task:
          type: string
          description: The name of the task that the event calls. A read shows it
            as the header keptlog-task.
        text:
          type: string
          description: Any other payload in UTF-8.
        time:
          type: string
          format: date-time
          description: Time of the append.
        unique:
          type: string
          description: "Only in a send: like the parameter of this name."
    EventGap:
      type: object
      description: Events that the reader expected and that no longer exist.
      properties:
        from_offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        reason:
          type: string
          enum:
          - retention
          - deletion
          - recovery
          - damage
          - purge
          - partition_deleted
        to_offset:
          type: integer
          format: int64
          description: "Exclusive. 0 after purge and partition_deleted, where nobody\
            \ knows."
    EventPage:
      type: object
      properties:
        cursor:
          type: string
          description: Continues behind this reply.
        events:
          type: array
          items:
            $ref: "#/components/schemas/Event"
        gaps:
          type: array
          items:
            $ref: "#/components/schemas/EventGap"
      required:
      - events
    EventValue:
      description: "Text, or an object for bytes that are not UTF-8. At most 8192\
        \ bytes."
      oneOf:
      - type: string
        example: c4
      - type: object
        properties:
          base64:
            type: string
            format: byte
        required:
        - base64
    ExplainReply:
      type: object
      description: What each kind of failure would do to the topic's acknowledged
        messages.
      properties:
        archive:
          description: Only on a server with an archive.
          oneOf:
          - $ref: "#/components/schemas/Archive"
          - type: "null"
        consumer_offset_durability:
          type: string
          example: replicated
        device:
          description: null when the server stores nothing on its own disk.
          oneOf:
          - $ref: "#/components/schemas/DiskVerdict"
          - type: "null"
        durability:
          type: string
          example: replicated
        failures:
          type: array
          items:
            $ref: "#/components/schemas/FailureVerdict"
        partitions:
          type: array
          items:
            $ref: "#/components/schemas/PartitionDurability"
        problems:
          type: array
          description: "Damage and faults that are known already: those of the server\
            \ that answers, and all open recovery reports."
          items:
            type: string
    ExportedDefinitions:
      type: object
      properties:
        text:
          type: string
          description: The file.
        warnings:
          type: array
          description: "What the file lacks, and why a new server would refuse it."
          items:
            type: string
    ExtraJob:
      type: object
      description: The job of a schedule that was run now.
      properties:
        duplicate:
          type: boolean
          description: True if an earlier call with the same Idempotency-Key had stored
            the job.
        offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        scheduled_for:
          type: string
          description: The value of its header keptlog-scheduled-for.
        states:
          type: object
          additionalProperties:
            type: string
          description: Always empty.
    FailureVerdict:
      type: object
      properties:
        at_risk:
          $ref: "#/components/schemas/AtRisk"
        failure:
          type: string
          description: "process_crash, power_loss, device_loss, or loss_of_1_bookie\
            \ and so on, or cluster_loss."
          example: power_loss
        verdict:
          type: string
          description: "kept, may_be_lost, lost, or unknown until copies or the archive\
            \ are checked."
          example: may_be_lost
    Finding:
      type: object
      description: Something that needs attention.
      properties:
        advice:
          type: string
          description: "What to do about it, for people."
          example: "Start its workers, and check that they use its name."
        reason:
          type: string
          description: For programs. Later releases may add reasons.
          example: no_worker
        severity:
          type: string
          description: critical or warning.
          example: critical
        text:
          type: string
          description: For people.
          example: "no worker, and 50 jobs waiting for up to 2 min"
    FindingSubject:
      type: object
      description: "The kind of thing that a finding is about, and the stream, the\
        \ topic or the user that has it."
      properties:
        kind:
          type: string
          description: "inbox, schedule, group, sns_topic, token or access_key. Later\
            \ releases may add kinds."
          example: schedule
        stream_id:
          type:
          - integer
          - "null"
          format: int32
        topic_id:
          type:
          - integer
          - "null"
          format: int32
        user_id:
          type:
          - integer
          - "null"
          format: int32
    Gap:
      type: object
      properties:
        from_offset:
          type: integer
          format: uint64
          example: 0
          minimum: 0
        reason:
          type: string
          description: "retention, deletion, recovery or damage."
          example: retention
        to_offset:
          type: integer
          format: uint64
          description: "Exclusive: reading continues here."
          example: 40
          minimum: 0
    GlobalPermissions:
      type: object
      properties:
        manage_jobs:
          type: boolean
        manage_servers:
          type: boolean
        manage_streams:
          type: boolean
        manage_topics:
          type: boolean
        manage_users:
          type: boolean
        poll_messages:
          type: boolean
        read_servers:
          type: boolean
        read_streams:
          type: boolean
        read_topics:
          type: boolean
        read_users:
          type: boolean
        send_messages:
          type: boolean
    GroupDetailsReply:
      type: object
      description: A consumer group with its partitions and what holds it up. Clients
        cannot join a group over HTTP.
      properties:
        at_limit:
          type: boolean
          description: Whether jobs wait for a limit of the group or of their key.
        attention:
          type: array
          description: The problems that need attention. Empty if all is well.
          items:
            $ref: "#/components/schemas/Finding"
        balance:
          $ref: "#/components/schemas/BalanceReply"
        blocked:
          type: integer
          format: int64
          description: Dead letters that are still in their partition.
        blocked_messages:
          type: array
          description: "Dead letters that are still in their partition: at most 10\
            \ of each, and 100 in all."
          items:
            $ref: "#/components/schemas/BlockedMessage"
        blocking_keys:
          type: array
          description: "The messages behind which most others wait: at most 10 of\
            \ each partition, and 100 in all."
          items:
            $ref: "#/components/schemas/BlockingKey"
        claimed:
          type: integer
          format: int64
          description: Messages in the open claims.
        complete:
          type: boolean
          description: False if a partition could not be asked in time; the counts
            may then be too low.
        dead:
          type: integer
          format: int64
          description: "Dead letters that nobody has retried or skipped, including\
            \ the moved ones."
        dead_letters:
          type: integer
          format: int64
          description: Since the group was last reset.
        done:
          type: integer
          format: int64
          description: Acknowledged messages since the group was last reset.
        due_retries:
          type: integer
          format: int64
          description: "Retrying jobs whose pause is over, so that they wait for a\
            \ worker too."
        failed:
          type: integer
          format: int64
          description: "Deliveries that ended in a retry, a dead letter or an expired\
            \ lease, in the same time."
        held:
          type: integer
          format: int64
          description: "Jobs behind an earlier one of their key that is dead or retrying,\
            \ or of their name."
        hindered:
          type: boolean
          description: Whether there is a hindrance in a partition.
        holds_back_retention:
          type: boolean
          description: Whether messages that are due for deletion are kept for it.
        id:
          type: integer
          format: int32
        lag_messages:
          type: integer
          format: int64
          description: Messages that can be read and are not finished.
        lag_seconds:
          type: number
          format: double
          description: Age of the oldest of them.
        limited:
          type: integer
          format: int64
          description: Those of the ready jobs and due retries that wait for the limit
            of their key.
        limited_keys:
          type: array
          description: "The keys at their limit, each with its oldest waiting job:\
            \ at most 10 of each partition, and 100 in all."
          items:
            $ref: "#/components/schemas/BlockingKey"
        lost:
          type: integer
          format: int64
          description: Messages that were deleted or damaged before the group had
            finished them.
        members:
          type: array
          items:
            $ref: "#/components/schemas/Member"
        members_count:
          type: integer
          format: int32
        name:
          type: string
          example: billing
        open_claims:
          type: integer
          format: int64
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "All options in effect, by key."
        partitions:
          type: array
          items:
            $ref: "#/components/schemas/GroupPartition"
        partitions_count:
          type: integer
          format: int32
        pause_reason:
          type:
          - string
          - "null"
          description: Why the group has paused itself; otherwise null.
        paused:
          type: boolean
        paused_until:
          type:
          - string
          - "null"
          format: date-time
          description: When the group's pause for a time ends; null if it has none
            now.
        ready:
          type: integer
          format: int64
          description: "Jobs that are due, have not been tried, and only wait for\
            \ a worker."
        ready_age_seconds:
          type: number
          format: double
          description: How long the oldest ready job or due retry has waited.
        retrying:
          type: integer
          format: int64
          description: Messages that have failed and will come again.
        scheduled:
          type: integer
          format: int64
          description: Jobs that have never been due. They are not lag.
        takes_offsets:
          type: boolean
          description: "Whether a client may store its offset. False for a queue,\
            \ and for a group that has claimed."
    GroupMembership:
      type: object
      properties:
        group_id:
          type: integer
          format: int32
        stream_id:
          type: integer
          format: int32
        topic_id:
          type: integer
          format: int32
    GroupOfTopic:
      type: object
      properties:
        at_limit:
          type: boolean
          description: Whether jobs wait for a limit of the group or of their key.
        attention:
          type: array
          description: The problems that need attention. Empty if all is well.
          items:
            $ref: "#/components/schemas/Finding"
        balance:
          $ref: "#/components/schemas/BalanceReply"
        blocked:
          type: integer
          format: int64
          description: Dead letters that are still in their partition.
        claimed:
          type: integer
          format: int64
          description: Messages in the open claims.
        complete:
          type: boolean
          description: False if a partition could not be asked in time; the counts
            may then be too low.
        dead:
          type: integer
          format: int64
          description: "Dead letters that nobody has retried or skipped, including\
            \ the moved ones."
        dead_letters:
          type: integer
          format: int64
          description: Since the group was last reset.
        done:
          type: integer
          format: int64
          description: Acknowledged messages since the group was last reset.
        due_retries:
          type: integer
          format: int64
          description: "Retrying jobs whose pause is over, so that they wait for a\
            \ worker too."
        failed:
          type: integer
          format: int64
          description: "Deliveries that ended in a retry, a dead letter or an expired\
            \ lease, in the same time."
        gets_dead_letters:
          type: boolean
          description: Whether the group's topic is the dead letter topic of some
            group or queue.
        held:
          type: integer
          format: int64
          description: "Jobs behind an earlier one of their key that is dead or retrying,\
            \ or of their name."
        hindered:
          type: boolean
          description: Whether there is a hindrance in a partition.
        holds_back_retention:
          type: boolean
          description: Whether messages that are due for deletion are kept for it.
        id:
          type: integer
          format: int32
        lag_messages:
          type: integer
          format: int64
          description: Messages that can be read and are not finished.
        lag_seconds:
          type: number
          format: double
          description: Age of the oldest of them.
        limited:
          type: integer
          format: int64
          description: Those of the ready jobs and due retries that wait for the limit
            of their key.
        lost:
          type: integer
          format: int64
          description: Messages that were deleted or damaged before the group had
            finished them.
        members_count:
          type: integer
          format: int32
        name:
          type: string
          example: billing
        open_claims:
          type: integer
          format: int64
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "All options in effect, by key."
        partitions_count:
          type: integer
          format: int32
        pause_reason:
          type:
          - string
          - "null"
          description: Why the group has paused itself; otherwise null.
        paused:
          type: boolean
        paused_until:
          type:
          - string
          - "null"
          format: date-time
          description: When the group's pause for a time ends; null if it has none
            now.
        ready:
          type: integer
          format: int64
          description: "Jobs that are due, have not been tried, and only wait for\
            \ a worker."
        ready_age_seconds:
          type: number
          format: double
          description: How long the oldest ready job or due retry has waited.
        retrying:
          type: integer
          format: int64
          description: Messages that have failed and will come again.
        scheduled:
          type: integer
          format: int64
          description: Jobs that have never been due. They are not lag.
        stream_id:
          type: integer
          format: int32
        stream_name:
          type: string
        takes_offsets:
          type: boolean
          description: "Whether a client may store its offset. False for a queue,\
            \ and for a group that has claimed."
        topic_id:
          type: integer
          format: int32
        topic_name:
          type: string
    GroupPartition:
      type: object
      properties:
        at_limit:
          type: boolean
          description: Whether jobs wait for a limit of the group or of their key.
        balance:
          $ref: "#/components/schemas/BalanceReply"
        blocked:
          type: integer
          format: int64
          description: Dead letters that are still in their partition.
        claimed:
          type: integer
          format: int64
          description: Messages in the open claims.
        complete:
          type: boolean
          description: False if a partition could not be asked in time; the counts
            may then be too low.
        dead:
          type: integer
          format: int64
          description: "Dead letters that nobody has retried or skipped, including\
            \ the moved ones."
        dead_letters:
          type: integer
          format: int64
          description: Since the group was last reset.
        done:
          type: integer
          format: int64
          description: Acknowledged messages since the group was last reset.
        due_retries:
          type: integer
          format: int64
          description: "Retrying jobs whose pause is over, so that they wait for a\
            \ worker too."
        failed:
          type: integer
          format: int64
          description: "Deliveries that ended in a retry, a dead letter or an expired\
            \ lease, in the same time."
        held:
          type: integer
          format: int64
          description: "Jobs behind an earlier one of their key that is dead or retrying,\
            \ or of their name."
        hindered:
          type: boolean
          description: Whether there is a hindrance in a partition.
        hindrance:
          type:
          - string
          - "null"
          description: "Why the group does not get on here, or why nothing is known;\
            \ otherwise null."
        holds_back_retention:
          type: boolean
          description: Whether messages that are due for deletion are kept for it.
        lag_messages:
          type: integer
          format: int64
          description: Messages that can be read and are not finished.
        lag_seconds:
          type: number
          format: double
          description: Age of the oldest of them.
        limited:
          type: integer
          format: int64
          description: Those of the ready jobs and due retries that wait for the limit
            of their key.
        lost:
          type: integer
          format: int64
          description: Messages that were deleted or damaged before the group had
            finished them.
        open_claims:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        ready:
          type: integer
          format: int64
          description: "Jobs that are due, have not been tried, and only wait for\
            \ a worker."
        ready_age_seconds:
          type: number
          format: double
          description: How long the oldest ready job or due retry has waited.
        retention_hold:
          type:
          - string
          - "null"
          description: "What the group keeps here beyond the topic's limits, and how\
            \ to free that space; otherwise null."
        retrying:
          type: integer
          format: int64
          description: Messages that have failed and will come again.
        scheduled:
          type: integer
          format: int64
          description: Jobs that have never been due. They are not lag.
        stored_offset:
          type:
          - integer
          - "null"
          format: int64
          description: "The last offset with no unfinished message before it, or null."
        waits_for_delay:
          type: boolean
          description: "Whether messages wait for the group's delay, and not for a\
            \ later time of their own."
    GroupReply:
      type: object
      description: "A consumer group. Clients cannot join a group over HTTP, so it\
        \ has no members."
      properties:
        at_limit:
          type: boolean
          description: Whether jobs wait for a limit of the group or of their key.
        attention:
          type: array
          description: The problems that need attention. Empty if all is well.
          items:
            $ref: "#/components/schemas/Finding"
        balance:
          $ref: "#/components/schemas/BalanceReply"
        blocked:
          type: integer
          format: int64
          description: Dead letters that are still in their partition.
        claimed:
          type: integer
          format: int64
          description: Messages in the open claims.
        complete:
          type: boolean
          description: False if a partition could not be asked in time; the counts
            may then be too low.
        dead:
          type: integer
          format: int64
          description: "Dead letters that nobody has retried or skipped, including\
            \ the moved ones."
        dead_letters:
          type: integer
          format: int64
          description: Since the group was last reset.
        done:
          type: integer
          format: int64
          description: Acknowledged messages since the group was last reset.
        due_retries:
          type: integer
          format: int64
          description: "Retrying jobs whose pause is over, so that they wait for a\
            \ worker too."
        failed:
          type: integer
          format: int64
          description: "Deliveries that ended in a retry, a dead letter or an expired\
            \ lease, in the same time."
        held:
          type: integer
          format: int64
          description: "Jobs behind an earlier one of their key that is dead or retrying,\
            \ or of their name."
        hindered:
          type: boolean
          description: Whether there is a hindrance in a partition.
        holds_back_retention:
          type: boolean
          description: Whether messages that are due for deletion are kept for it.
        id:
          type: integer
          format: int32
        lag_messages:
          type: integer
          format: int64
          description: Messages that can be read and are not finished.
        lag_seconds:
          type: number
          format: double
          description: Age of the oldest of them.
        limited:
          type: integer
          format: int64
          description: Those of the ready jobs and due retries that wait for the limit
            of their key.
        lost:
          type: integer
          format: int64
          description: Messages that were deleted or damaged before the group had
            finished them.
        members_count:
          type: integer
          format: int32
        name:
          type: string
          example: billing
        open_claims:
          type: integer
          format: int64
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "All options in effect, by key."
        partitions_count:
          type: integer
          format: int32
        pause_reason:
          type:
          - string
          - "null"
          description: Why the group has paused itself; otherwise null.
        paused:
          type: boolean
        paused_until:
          type:
          - string
          - "null"
          format: date-time
          description: When the group's pause for a time ends; null if it has none
            now.
        ready:
          type: integer
          format: int64
          description: "Jobs that are due, have not been tried, and only wait for\
            \ a worker."
        ready_age_seconds:
          type: number
          format: double
          description: How long the oldest ready job or due retry has waited.
        retrying:
          type: integer
          format: int64
          description: Messages that have failed and will come again.
        scheduled:
          type: integer
          format: int64
          description: Jobs that have never been due. They are not lag.
        takes_offsets:
          type: boolean
          description: "Whether a client may store its offset. False for a queue,\
            \ and for a group that has claimed."
    HeaderPart:
      type: object
      properties:
        kind:
          type: string
          description: "raw, string, bool, int8 … int128, uint8 … uint128, float32,\
            \ float64."
          example: string
        value:
          type: string
          format: byte
          description: "Base64, 1 to 255 bytes."
          example: ZXU=
    HealingReply:
      type: object
      description: An estimate of what is left to copy. Absent unless copies are being
        restored.
      properties:
        bytes_left:
          type: integer
          format: int64
          example: 1073741824
        seconds_left:
          type: integer
          format: int64
          example: 40
    HeldJob:
      type: object
      properties:
        offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        since:
          type:
          - string
          - "null"
          format: date-time
          description: When it was claimed.
    Identity:
      type: object
      properties:
        claims:
          type: object
          additionalProperties:
            type: string
        issuer:
          type: string
    IdentityBody:
      type: object
      description: A token of this issuer that has all of these claims may act as
        the user.
      properties:
        allow_anybody:
          type:
          - boolean
          - "null"
          description: "Must be true for a new identity whose claims anybody at a\
            \ shared issuer can get, such as aud alone."
          example: false
        claims:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "1 to 10 claims, which must match exactly. A list matches if\
            \ it has the value."
          example:
            groups: shop-operators
        issuer:
          type: string
          description: A name from the setting keptlog.issuers.
          example: company
      required:
      - claims
      - issuer
    IdentityInfo:
      type: object
      properties:
        access_token:
          $ref: "#/components/schemas/AccessToken"
        user_id:
          type: integer
          format: int32
          description: User id; root is 0.
    InboxInfo:
      type: object
      properties:
        created_at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        created_by:
          type:
          - string
          - "null"
          description: Null if that user was deleted.
        dropped:
          type: boolean
          description: "Whether its URL is switched off, because its definitions file\
            \ has dropped it."
        events_without_key:
          type: integer
          format: int64
          description: "The events in which key_from found no key, and which this\
            \ server has stored since its start."
        id_from:
          type:
          - string
          - "null"
        keep_headers:
          type: array
          items:
            type: string
        key_from:
          type:
          - string
          - "null"
        last_called_at:
          type:
          - integer
          - "null"
          format: int64
          description: Microseconds since the epoch; null if it was never called.
        last_refusal:
          oneOf:
          - $ref: "#/components/schemas/InboxRefusal"
          - type: "null"
        name:
          type: string
        path:
          type:
          - string
          - "null"
          description: "The end of the URL, for senders that reach the server by another\
            \ address."
        split:
          type:
          - string
          - "null"
        url:
          type:
          - string
          - "null"
          description: Only when the inbox is created. With the address by which that
            request has reached the server.
    InboxRefusal:
      type: object
      description: The error with which an inbox has last answered a request.
      properties:
        at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        code:
          type: string
        reason:
          type: string
    Job:
      allOf:
      - $ref: "#/components/schemas/Event"
      - type: object
        properties:
          address:
            type: string
            description: "That of the worker that has acknowledged the job. Only for\
              \ its own user, and with read_servers."
          batch:
            type: object
            description: "Counts the other jobs of a last job's batch. Not in lists,\
              \ and absent for a finished last job once its group has forgotten some\
              \ of their ends."
            properties:
              done:
                type: integer
                format: int32
              failed:
                type: integer
                format: int32
                description: "Dead letters, and jobs that have ended without being\
                  \ done."
              from_offset:
                type: integer
                format: int64
                description: The other jobs have the offsets from here up to the last
                  job.
              open:
                type: integer
                format: int32
                description: The jobs for which the last job waits.
              total:
                type: integer
                format: int32
            required:
            - done
            - failed
            - from_offset
            - open
            - total
          cancelled:
            type: boolean
            description: "Only if true: the running job is cancelled."
          due:
            type: string
            format: date-time
            description: When a scheduled or retrying job comes.
          ended:
            type: string
            format: date-time
            description: "When a finished job ended. This member, and delivery_count,\
              \ user, user_agent and address of a finished job, are absent once the\
              \ server no longer has these details."
          failed_in_batch:
            type: array
            description: The same for its failed jobs.
            items:
              type: integer
              format: int64
          failures:
            type: array
            description: "The releases that had a detail, newest first. Not in lists."
            items:
              $ref: "#/components/schemas/JobFailure"
          gave_way_to:
            type: integer
            format: int64
            description: "The offset of the job, in the same partition, that has stayed\
              \ in this job's place. It is kept for the last 10,000 such jobs, or\
              \ for fewer while memory is short."
          gave_way_to_id:
            type: string
            description: "The message_id of that job, unless its message is gone and\
              \ it has no result."
          group:
            type: string
            description: The name of the job's group.
          group_id:
            type: integer
            format: int32
          held_by:
            type: integer
            format: int64
            description: "The offset of the dead or retrying job, in the same partition,\
              \ that a held job waits for. A last job that waits for its batch has\
              \ it only if a dead letter holds open jobs of that batch."
          last_job:
            type: integer
            format: int64
            description: "The offset of the last job of this job's batch, once the\
              \ group has read that job and until it is finished."
          lease_expired:
            type: boolean
            description: "Only if true: the job last failed because its lease ran\
              \ out."
          message_id:
            type: string
            description: "The id in the form of a UUID, which is the MessageId of\
              \ SQS."
          moved:
            type: boolean
            description: "Only if true: it is a dead letter that was copied to the\
              \ dead_letter_topic."
          open_in_batch:
            type: array
            description: The offsets of the first 20 open jobs of a last job's batch.
              Absent if there are none.
            items:
              type: integer
              format: int64
          progress:
            description: The JSON that the worker of a running job has last reported.
          queue:
            type: string
            description: "The name of the queue, if the group is an SQS queue."
          reason:
            type: string
            description: Why it last failed.
          result:
            description: The JSON with which the job was acknowledged. Not in lists
              and searches.
          result_error:
            type: string
            description: Why the result of a job that is done could not be stored.
              Not in lists and searches.
          result_gone:
            type: boolean
            description: "Only if true: the job's result may have expired or been\
              \ dropped. Not in lists and searches."
          skip_reason:
            type: string
            description: "Only for a job that the server itself has skipped: it gave\
              \ way to a job of the same name, or it expired before it began."
            enum:
            - gave_way
            - expired
          source_lease_expired:
            type: boolean
            description: "Only if true: the headers of this dead letter say that its\
              \ lease ran out in its source."
          source_queue:
            type: string
            description: The queue that a letter in a dead letter queue comes from.
          started:
            type: string
            format: date-time
            description: When a running job was handed out. Absent if that was before
              a restart or a failover.
          state:
            $ref: "#/components/schemas/AnyJobState"
          task:
            type: string
            description: "The name of the task, from the header keptlog-task or from\
              \ the payload of Celery or Laravel."
          task_args:
            type: string
            description: "The positional arguments of a Celery task, as the text that\
              \ its sender has written for logs. It is cut after 2048 characters."
          task_id:
            type: string
            description: The id that the framework has given the task.
          task_kwargs:
            type: string
            description: The same for its keyword arguments.
          topic:
            type: string
            description: The name of the job's topic. This member and the next four
              are only in a search.
          topic_id:
            type: integer
            format: int32
          user:
            type: string
            description: "Who has claimed a running job, or has acknowledged a job\
              \ that is done."
          user_agent:
            type: string
            description: That of the worker that has acknowledged the job.
          waits_behind:
            type: integer
            format: int64
            description: "The offset of the earlier job, in the same partition, that\
              \ must run first."
          waits_for:
            type: string
            description: "Why the job waits, apart from a pause or a limit of its\
              \ whole group. This member and the next four are not in lists."
            enum:
            - time
            - backoff
            - put_off
            - batch
            - earlier_job
            - key_limit
            - worker
        required:
        - state
      description: "An event with these members too. If its message was deleted, it\
        \ has only its partition_id and offset beside them, and its id if it has a\
        \ result."
    JobAnswers:
      type: object
      properties:
        failures_incomplete:
          type: boolean
          description: "Only if true: a broker did not answer, so failures may be\
            \ missing."
        jobs:
          type: array
          items:
            anyOf:
            - allOf:
              - $ref: "#/components/schemas/Job"
              - type: object
                properties:
                  index:
                    type: integer
                    format: int32
                    description: "The job's number in the request, from 0. A range\
                      \ counts with each of its jobs."
                required:
                - index
            - type: object
              properties:
                error:
                  type: object
                  description: The error that a request for this job alone would get.
                  properties:
                    code:
                      type: string
                    reason:
                      type: string
                    status:
                      type: integer
                      format: int32
                  required:
                  - code
                  - reason
                  - status
                index:
                  type: integer
                  format: int32
              required:
              - error
              - index
        more:
          type: boolean
          description: The reply has ended after about 8 MiB or 3 s. Call again for
            the jobs that have no answer.
      required:
      - jobs
      - more
    JobChoice:
      type: object
      description: "Either jobs, or a filter. With jobs, a state leaves those alone\
        \ that are in another one. A filter has a state, or for a skip, before or\
        \ before_offset. The other members narrow it."
      example:
        dry_run: true
        state: dead
      properties:
        before:
          type: string
          description: "The jobs that were sent before now, an RFC 3339 time, or a\
            \ duration ago. Without a state, jobs for later are left out."
        before_offset:
          type: integer
          format: int64
          description: "Like before, but the jobs of one partition before this offset."
        bound:
          type: string
          description: The bound of an earlier reply to the same filter. Jobs outside
            it are left alone.
        dry_run:
          type: boolean
          description: Only counts.
        jobs:
          type: array
          items:
            type: object
            properties:
              id:
                type: string
                description: "The id of the job's message. If the offset now holds\
                  \ another message, the reply is a 404, and no job is changed."
              offset:
                type: integer
                format: int64
              partition_id:
                type: integer
                format: int32
            required:
            - offset
            - partition_id
          maxItems: 1000
          minItems: 1
        key:
          $ref: "#/components/schemas/EventValue"
        partition_id:
          type: integer
          format: int32
          description: Limits before to one partition. before_offset needs it if the
            topic has several.
        reason:
          type: string
          description: "A part of the reason, in any case."
        state:
          $ref: "#/components/schemas/JobState"
        task:
          type: string
          description: "The whole name of the jobs' task, with its case."
    JobEnd:
      type: string
      description: How a job has ended. finished means that the cause is not known.
      enum:
      - done
      - skipped
      - discarded
      - handed_over
      - lost
      - finished
    JobFailure:
      type: object
      properties:
        detail:
          type: string
          description: Such as a stack trace.
        reason:
          type:
          - string
          - "null"
        time:
          type: string
          format: date-time
    JobFailures:
      type: object
      properties:
        complete:
          type: boolean
          description: false if a broker did not answer.
        failures:
          type: array
          description: The newest first; at most ten.
          items:
            $ref: "#/components/schemas/JobFailure"
    JobPage:
      type: object
      properties:
        cursor:
          type: string
          description: Absent behind the last page.
        jobs:
          type: array
          items:
            $ref: "#/components/schemas/Job"
      required:
      - jobs
    JobResults:
      type: array
      description: The results of some of the acknowledged jobs. The whole body can
        have 2 MB.
      items:
        type: object
        additionalProperties: false
        properties:
          offset:
            type: integer
            format: int64
            minimum: 0
          result:
            description: Any JSON of up to 64 KiB and 100 levels.
        required:
        - offset
        - result
      maxItems: 1000
    JobSearch:
      type: object
      properties:
        complete:
          type: boolean
          description: "Whether this is the last page, and all partitions were searched.\
            \ Only then do pages without jobs mean that no job has this id or key."
        cursor:
          type: string
          description: Absent on the last page.
        jobs:
          type: array
          items:
            $ref: "#/components/schemas/Job"
        searched_back_to:
          type: string
          format: date-time
          description: "While there is a cursor: all messages since this time have\
            \ been searched. Absent until the newest messages of all partitions have\
            \ been searched."
        unsearched:
          type: array
          description: The partitions that this page could not read.
          items:
            type: object
            properties:
              partition_id:
                type: integer
                format: int32
              reason:
                type: string
              topic:
                type: string
            required:
            - partition_id
            - reason
            - topic
      required:
      - complete
      - jobs
    JobState:
      type: string
      enum:
      - running
      - retrying
      - scheduled
      - held
      - dead
      - ready
    JobsDecided:
      type: object
      properties:
        before:
          type: string
          description: The time that the request's before stood for. Send it when
            you call again.
        bound:
          type: string
          description: "Stands for the jobs that a dry run has counted, or for those\
            \ that a call with more has not reached. Send it with the same filter."
        count:
          type: integer
          format: int64
        more:
          type: boolean
          description: "The call has ended after 10 s, before the last job. Call again."
      required:
      - count
      - more
    KeptDepth:
      type: object
      description: What the partition's owner found when it checked the copies in
        the background. With guarantee_write_quorum it also restores missing copies.
        No bookie is asked for this reply.
      properties:
        failures:
          type: array
          description: Why missing copies could not be restored yet.
          example: []
          items:
            type: string
        guaranteed:
          type: boolean
          description: The stream's guarantee_write_quorum.
        looked_at:
          type:
          - string
          - "null"
          format: date-time
          description: When the last check finished; absent before the first one.
        messages:
          $ref: "#/components/schemas/DepthCounts"
        ranges:
          type: array
          description: Messages with fewer than Qw copies; the first 100 ranges.
          items:
            $ref: "#/components/schemas/DepthRange"
        written:
          type: integer
          format: int64
          description: Copies restored since this broker became the owner.
    LackingBookie:
      type: object
      properties:
        bookie:
          type: string
          example: 10.0.0.1:3181
        state:
          type: string
          description: "absent, unreachable or corrupt."
          example: absent
    LastCopies:
      type: object
      properties:
        ledger_id:
          type: integer
          format: int64
        owner:
          type: string
    LatencyHistory:
      type: object
      description: In microseconds.
      properties:
        p50:
          type: array
          items:
            type:
            - integer
            - "null"
            format: int64
        p99:
          type: array
          items:
            type:
            - integer
            - "null"
            format: int64
    Ledger:
      type: object
      description: A ledger. It is open while messages are written to it.
      properties:
        ensembles:
          type: array
          description: A new ensemble begins when a bookie is replaced.
          items:
            $ref: "#/components/schemas/LedgerEnsemble"
        entries:
          type: integer
          format: int64
        ledger_id:
          type: integer
          format: int64
        missing:
          type: boolean
          description: "BookKeeper does not know this ledger: its entries are lost."
        open:
          type: boolean
        policy:
          description: Absent when the ledger is missing.
          oneOf:
          - $ref: "#/components/schemas/QuorumPolicy"
          - type: "null"
    LedgerEnsemble:
      type: object
      description: The bookies that store a ledger from this entry on.
      properties:
        bookies:
          type: array
          example:
          - 10.0.0.1:3181
          items:
            type: string
        first_entry_id:
          type: integer
          format: int64
    LoginRequest:
      type: object
      example:
        username: iggy
        password: YOUR_PASSWORD
      properties:
        context:
          type:
          - string
          - "null"
        password:
          type: string
          example: YOUR_PASSWORD
        username:
          type: string
          example: iggy
        version:
          type:
          - string
          - "null"
      required:
      - password
      - username
    Member:
      type: object
      properties:
        id:
          type: integer
          format: int32
        partitions:
          type: array
          items:
            type: integer
            format: int32
        partitions_count:
          type: integer
          format: int32
    Message:
      type: object
      properties:
        id:
          type:
          - integer
          - string
          - "null"
          description: "Up to 2^128 − 1: a number, a decimal string, 32 hex digits\
            \ or a UUID. If it is absent or 0, the server assigns one."
          example: 7
        payload:
          type: string
          format: byte
          description: Base64; must not be empty.
          example: aGVsbG8=
        user_headers:
          type:
          - array
          - "null"
          items:
            $ref: "#/components/schemas/UserHeader"
    MessageHeader:
      type: object
      properties:
        checksum:
          type: integer
          format: uint64
          minimum: 0
        id:
          type: integer
          format: uint128
          description: Up to 2^128 − 1.
          example: 7
        offset:
          type: integer
          format: uint64
          example: 41
          minimum: 0
        origin_timestamp:
          type: integer
          format: uint64
          example: 1796032800000000
          minimum: 0
        payload_length:
          type: integer
          format: int32
          example: 5
        reserved:
          type: integer
          format: int32
          example: 0
        timestamp:
          type: integer
          format: uint64
          description: "Time of the append, in microseconds since the epoch."
          example: 1796032800000000
          minimum: 0
        user_headers_length:
          type: integer
          format: int32
          example: 0
    MoveTaskList:
      type: object
      properties:
        tasks:
          type: array
          items:
            $ref: "#/components/schemas/MoveTaskReply"
    MoveTaskReply:
      type: object
      properties:
        destination:
          type:
          - string
          - "null"
          description: "The queue that an SQS client has chosen, or null for each\
            \ message's source."
        failure:
          type:
          - string
          - "null"
          description: "Why it has failed, or null."
        id:
          type: string
        moved:
          type: integer
          format: int64
          description: "The messages that it has moved. After a crash, this is an\
            \ estimate."
        started:
          type: string
          format: date-time
        status:
          type: string
          enum:
          - running
          - cancelling
          - cancelled
          - completed
          - failed
        to_move:
          type: integer
          format: int64
          description: The messages that the queue had at the start.
    NamedJobs:
      type: array
      items:
        type: object
        additionalProperties: false
        description: "A job by its id, a job by its position, or a range of offsets."
        properties:
          count:
            type: integer
            format: int32
            description: "Names so many jobs from the offset on. If the first has\
              \ another id, all of them get an error."
            minimum: 1
          id:
            type: string
            description: "The id of the job's message. Without a position, it must\
              \ be an id that the server has made, or a UUID of version 7. With one,\
              \ the message there must have this id."
          offset:
            type: integer
            format: int64
            minimum: 0
          partition_id:
            type: integer
            format: int32
            minimum: 0
      maxItems: 5000
      minItems: 1
    NodeEndpoints:
      type: object
      description: Ports by transport; 0 when it is not available.
      properties:
        http:
          type: integer
          format: int32
        quic:
          type: integer
          format: int32
        tcp:
          type: integer
          format: int32
        websocket:
          type: integer
          format: int32
    NodeRolesReply:
      type: object
      properties:
        bookie:
          type: string
          description: "up, read_only or down; unknown while the answering node is\
            \ cut off."
          example: up
        broker:
          type: string
          description: "up, down or unknown."
          example: up
        name:
          type: string
          example: one:3100
        zookeeper:
          type: string
          description: "leader, follower or down; none on a node that is only bookie\
            \ and broker."
          example: leader
    OffsetReply:
      type: object
      properties:
        current_offset:
          type: integer
          format: uint64
          description: "Offset of the newest visible message, or 0 when there is none."
          minimum: 0
        partition_id:
          type: integer
          format: int32
        stored_offset:
          type: integer
          format: uint64
          minimum: 0
    OptionReply:
      type: object
      description: "The value in effect, and whether a client set it."
      properties:
        declared_by:
          type:
          - string
          - "null"
          description: "Only for an option of a group that a worker's code or a definitions\
            \ file has set: code or file."
        explicit:
          type: boolean
        kind:
          type: string
          description: "string, bool, uint32 or uint64."
          example: string
        value:
          type: string
          example: persisted
    OptionSpecReply:
      type: object
      properties:
        critical:
          type: boolean
          description: Always false.
        default_value:
          type: array
          description: The default value as bytes; numbers are little-endian.
          example:
          - 0
          - 4
          - 0
          - 0
          items:
            type: integer
            format: int32
        description:
          type: string
        key:
          type: string
          example: durability
        kind:
          type: string
          description: "string, bool, uint32 or uint64."
          example: string
        read_only:
          type: boolean
          description: Always false.
        resettable:
          type: boolean
          description: Whether an update can return it to its default.
        secret:
          type: boolean
          description: Always false.
        updatable:
          type: boolean
          description: Whether it can be changed later.
    OptionText:
      type:
      - boolean
      - string
      - integer
      description: "A string, true, false or a whole number."
      example: 7 days
    OwnStream:
      type: object
      properties:
        id:
          type: integer
          format: int32
        name:
          type: string
          example: orders
        topics:
          type: array
          description: Only the topics that your permissions name.
          items:
            $ref: "#/components/schemas/OwnTopic"
    OwnTopic:
      type: object
      properties:
        id:
          type: integer
          format: int32
        name:
          type: string
          example: events
    OwnedPartitions:
      type: object
      properties:
        owned:
          type: array
          items:
            type: integer
            format: int32
        partitions_count:
          type: integer
          format: int32
          description: Of the whole topic.
    OwnersReply:
      type: object
      description: Which broker owns which partition.
      properties:
        owned:
          type: object
          additionalProperties:
            type: integer
            format: int32
          description: Number of partitions by broker.
          example:
            broker-1: 51
            broker-2: 49
        partitions:
          type: array
          description: "At most 1000, by stream, topic and partition."
          items:
            $ref: "#/components/schemas/PartitionOwner"
        without_owner:
          type: integer
          format: int32
          description: "Partitions that no live broker owns. They are unavailable\
            \ until one takes them, usually within a few seconds."
          example: 0
    PartitionContext:
      type: object
      description: "Names one incarnation of a partition. A request that sends it\
        \ back is refused with history_unavailable if the partition has been purged,\
        \ or deleted and created again, since."
      properties:
        incarnation:
          type: integer
          format: uint64
          example: 7
          minimum: 0
        metadata_op:
          type: integer
          format: uint64
          description: Always 0.
          example: 0
          minimum: 0
        owner_generation:
          type: integer
          format: uint64
          description: Always 0.
          example: 0
          minimum: 0
      required:
      - incarnation
      - metadata_op
      - owner_generation
    PartitionDurability:
      type: object
      properties:
        archived_end_offset:
          type:
          - integer
          - "null"
          format: uint64
          description: "Only on a server with an archive: everything before it is\
            \ there too."
          minimum: 0
        at_risk:
          $ref: "#/components/schemas/AtRisk"
        end_offset:
          type: integer
          format: uint64
          minimum: 0
        partition_id:
          type: integer
          format: int32
        persisted_end_offset:
          type: integer
          format: uint64
          minimum: 0
        state:
          type: string
          description: "open, fenced, damaged, read_only, closed, or unavailable when\
            \ no broker of a cluster can tell."
          example: open
    PartitionOwner:
      type: object
      properties:
        broker:
          type:
          - string
          - "null"
          description: Absent when no live broker owns it.
          example: broker-1
        partition_id:
          type: integer
          format: int32
          example: 0
        stream_id:
          type: integer
          format: int32
          example: 1
        topic_id:
          type: integer
          format: int32
          example: 1
    PartitionReply:
      type: object
      properties:
        carried_size:
          type:
          - string
          - "null"
          description: "Of the jobs that have outlived retention, because they wait\
            \ or have a result. Absent if there are none. size and messages_count\
            \ leave them out."
          example: 1.2 MB
        context:
          $ref: "#/components/schemas/PartitionContext"
        created_at:
          type: integer
          format: uint64
          description: Microseconds since the epoch.
          minimum: 0
        current_offset:
          type: integer
          format: uint64
          description: "Offset of the newest visible message, or 0 when there is none."
          minimum: 0
        id:
          type: integer
          format: int32
        messages_count:
          type: integer
          format: uint64
          minimum: 0
        segments_count:
          type: integer
          format: int32
        size:
          type: string
          example: 1.2 MB
    Partitioning:
      type: object
      properties:
        kind:
          type: string
          description: "balanced, partition_id or messages_key."
          example: balanced
        value:
          type: string
          format: byte
          description: "Base64. Empty for balanced, 4 bytes (little-endian) for partition_id,\
            \ 1 to 255 bytes for messages_key."
    PauseGroup:
      type: object
      properties:
        duration:
          type:
          - string
          - "null"
          description: "A duration with its unit, at most 1d."
          example: 30s
      required:
      - duration
    PauseSchedule:
      type: object
      example: {}
      properties:
        dropped_by:
          type:
          - string
          - "null"
          description: "Pauses the schedule only if code has declared it, and only\
            \ until it is declared again."
          enum:
          - code
          - null
    PausedReply:
      type: object
      properties:
        paused_until:
          type: string
          format: date-time
          description: When the pause ends.
    Permissions:
      type: object
      description: "On the whole server, and on single streams by id. An absent permission\
        \ is not granted."
      properties:
        global:
          $ref: "#/components/schemas/GlobalPermissions"
        streams:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/StreamPermissions"
      required:
      - global
    PersistencePolicies:
      type: object
      description: Pulsar's persistence policies of a namespace. All zeros mean that
        the stream inherits the server's default.
      properties:
        bookkeeperAckQuorum:
          type:
          - integer
          - "null"
          format: int32
          example: 2
        bookkeeperEnsemble:
          type:
          - integer
          - "null"
          format: int32
          example: 3
        bookkeeperWriteQuorum:
          type:
          - integer
          - "null"
          format: int32
          example: 3
        managedLedgerMaxMarkDeleteRate:
          type:
          - number
          - "null"
          format: double
          description: For Pulsar's clients; has no effect.
          example: 0.0
    PolledMessage:
      type: object
      properties:
        event:
          type: object
          description: Only on request. The message as an Event without its payload.
        header:
          $ref: "#/components/schemas/MessageHeader"
        key:
          type: string
          format: byte
          description: Base64. Absent if the message has no key.
          example: YzQ=
        payload:
          type: string
          format: byte
          description: Base64.
          example: aGVsbG8=
        user_headers:
          type: array
          description: "As they were sent. An event shows those of its headers that\
            \ fit. [] when there are none."
          items:
            $ref: "#/components/schemas/UserHeader"
    PolledMessages:
      type: object
      description: Consecutive messages of one partition.
      properties:
        context:
          $ref: "#/components/schemas/PartitionContext"
        count:
          type: integer
          format: int32
          example: 1
        current_offset:
          type: integer
          format: uint64
          description: "Offset of the newest visible message, or 0 when there is none."
          example: 41
          minimum: 0
        epoch:
          type: integer
          format: uint64
          description: Epoch of the partition. Send it with the next poll to learn
            whether a recovery has removed messages.
          example: 7
          minimum: 0
        gap:
          description: Only when the requested start is no longer available.
          oneOf:
          - $ref: "#/components/schemas/Gap"
          - type: "null"
        messages:
          type: array
          items:
            $ref: "#/components/schemas/PolledMessage"
        partition_id:
          type: integer
          format: int32
          example: 0
    PublishMessage:
      type: object
      example:
        message: Order 7 was paid.
        attributes:
          kind: paid
        dry_run: true
      properties:
        attributes:
          type:
          - object
          - "null"
          additionalProperties: {}
          description: "Each is a string, or an object with the strings 'type' and\
            \ 'value'. The type is a DataType of SNS, such as Number or String.Array.\
            \ A binary value is base64."
        deduplication_id:
          type:
          - string
          - "null"
          description: "The MessageDeduplicationId, for a FIFO topic."
        dry_run:
          type:
          - boolean
          - "null"
          description: Only checks the message and lists the subscriptions.
        group_id:
          type:
          - string
          - "null"
          description: "The MessageGroupId, which a FIFO topic needs."
        message:
          type:
          - string
          - "null"
          example: Order 7 was paid.
        subject:
          type:
          - string
          - "null"
          description: Only envelopes have it.
      required:
      - message
    PublishReply:
      type: object
      properties:
        duplicate:
          type:
          - boolean
          - "null"
          description: "True if nothing was stored, because an earlier call with the\
            \ same deduplication id or idempotency key had published the message.\
            \ Absent after a dry run."
        message_id:
          type:
          - string
          - "null"
          description: Absent after a dry run.
        sequence_number:
          type:
          - string
          - "null"
          description: Only for a FIFO topic.
        subscriptions:
          type: array
          description: "All subscriptions of the topic, as they were when the call\
            \ began."
          items:
            $ref: "#/components/schemas/SubscriptionMatch"
    QueueList:
      type: object
      properties:
        more:
          type: boolean
          description: "Whether there are more than these 1,000."
        queues:
          type: array
          items:
            $ref: "#/components/schemas/QueueReply"
    QueueReply:
      type: object
      properties:
        dead_letter_queue:
          type:
          - string
          - "null"
          description: "The name of the queue that gets the dead letters, or null."
        dead_letter_sources:
          type: array
          description: "Those other queues, if the caller has read_topic or manage_jobs\
            \ for them."
          items:
            $ref: "#/components/schemas/SourceQueue"
        deletes_topic:
          type: boolean
          description: Whether deleting the queue deletes its topic too.
        durability:
          type: string
          description: What a send to the queue waits for.
          example: persisted
        gets_dead_letters:
          type: boolean
          description: Whether another queue has this one as its dead letter queue.
        group:
          $ref: "#/components/schemas/GroupReply"
        name:
          type: string
        topic_id:
          type: integer
          format: int32
        topic_name:
          type: string
        url:
          type: string
          description: The QueueUrl for SQS clients.
    QuorumPolicy:
      type: object
      properties:
        ack_quorum:
          type: integer
          format: int32
        ensemble_size:
          type: integer
          format: int32
        write_quorum:
          type: integer
          format: int32
    RackRequest:
      type: object
      description: "The rack of a bookie, with its region in the name; null or absent\
        \ to remove it."
      properties:
        rack:
          type:
          - string
          - "null"
          description: "1 to 64 letters, digits, dots, hyphens and underscores."
          example: rack-a
    RatesReply:
      type: object
      description: "Lists of the same length, oldest first. The last interval is still\
        \ being counted. Each server counts in memory, so a restart loses its share."
      properties:
        complete:
          type: boolean
          description: "False if a broker did not answer, or if some groups were left\
            \ out."
        counted_since:
          type: integer
          format: int64
          description: "Since when every server has counted, in seconds since 1970.\
            \ Earlier intervals may be too low."
        done:
          type: array
          description: The jobs that workers acknowledged in each interval.
          items:
            type: integer
            format: int64
        failed:
          type: array
          description: "The deliveries that ended in a retry, a dead letter or an\
            \ expired lease."
          items:
            type: integer
            format: int64
        interval_seconds:
          type: integer
          format: int32
          example: 10
        times:
          type: array
          description: "When each interval ends, in seconds since 1970."
          items:
            type: integer
            format: int64
    RawToken:
      type: object
      properties:
        token:
          type: string
          description: Shown only once.
    ReadLink:
      type: object
      properties:
        expiry_at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        path:
          type: string
          description: "The end of the URL, for pages that reach the server by another\
            \ address."
        url:
          type: string
          description: With the address by which this request has reached the server.
    RecoveryReply:
      type: object
      description: What recovery found and did. Ranges exclude their end; −1 where
        a range does not apply.
      properties:
        acknowledged_possible:
          type: boolean
          description: Whether the range may contain messages that were acknowledged
            as persisted.
        action:
          type: string
          example: cut
        detail:
          type: string
          description: One sentence that describes what happened.
        found:
          type: string
          example: torn_tail
        from_offset:
          type: integer
          format: int64
        from_position:
          type: integer
          format: int64
        id:
          type: integer
          format: int64
          description: Increases with each report and is never reused.
        open:
          type: boolean
          description: "Whether somebody should look at it: acknowledged messages\
            \ may be lost or unreadable, and nobody has resolved the report."
        partition_id:
          type:
          - integer
          - "null"
          format: int32
        quarantine_file:
          type:
          - string
          - "null"
          description: "Where the removed bytes are kept, relative to the data directory."
        resolved:
          type:
          - string
          - "null"
          format: date-time
          description: When somebody resolved the report.
        restore:
          description: Only in the report of a restore from an archive.
          oneOf:
          - $ref: "#/components/schemas/Restore"
          - type: "null"
        stream_id:
          type:
          - integer
          - "null"
          format: int32
          description: null for a journal or the data directory.
        time:
          type: string
          format: date-time
        to_offset:
          type: integer
          format: int64
        to_position:
          type: integer
          format: int64
        topic_id:
          type:
          - integer
          - "null"
          format: int32
    RemovalReply:
      type: object
      properties:
        id:
          type: string
          example: 10.0.0.1:3181
        ledgers:
          type: integer
          format: int64
          description: Ledgers that still have entries on it.
        state:
          type: string
          description: "moving: ledgers may still need it; empty: none does, so stop\
            \ it; removed."
          example: moving
    RepairReply:
      type: object
      properties:
        depth:
          $ref: "#/components/schemas/DepthReply"
          description: "The same entries, checked again."
        failures:
          type: array
          description: What could not be repaired.
          example: []
          items:
            type: string
        given_up:
          type: array
          description: "With accept_loss: the ranges that readers now get as a gap."
          items:
            $ref: "#/components/schemas/DepthRange"
        replicated:
          type: integer
          format: int32
          description: Ledger fragments copied to other bookies because theirs is
            gone.
        written:
          type: integer
          format: int64
          description: Missing copies that were restored.
    ReplicationReply:
      type: object
      description: "The ledgers of a partition, and the bookies of single entries."
      properties:
        depth:
          description: Only with depth=true.
          oneOf:
          - $ref: "#/components/schemas/DepthReply"
          - type: "null"
        entries:
          type: array
          description: "The requested entries and the bookies they were written to:\
            \ the one at position entry_id mod E of the ensemble, and the Qw − 1 that\
            \ follow."
          items:
            $ref: "#/components/schemas/EntryReplication"
        kept:
          description: Absent when the partition's owner does not answer.
          oneOf:
          - $ref: "#/components/schemas/KeptDepth"
          - type: "null"
        ledgers:
          type: array
          description: Oldest first.
          items:
            $ref: "#/components/schemas/Ledger"
        partition_id:
          type: integer
          format: int32
        policy:
          $ref: "#/components/schemas/QuorumPolicy"
          description: Applies to the next ledger.
    ResetGroup:
      type: object
      properties:
        dry_run:
          type:
          - boolean
          - "null"
          description: "Changes nothing, but is refused if the reset would be."
          example: false
        include_skipped:
          type:
          - boolean
          - "null"
          description: "Whether skipped and cancelled jobs run too, and those whose\
            \ end the group has forgotten."
          example: false
        to:
          type:
          - string
          - "null"
          description: "first, an RFC 3339 time, or a duration ago such as 15m."
          example: first
      required:
      - to
    ResetPasswordRequest:
      type: object
      properties:
        new_password:
          type: string
          description: 3 to 100 bytes.
          example: a long password
      required:
      - new_password
    Restore:
      type: object
      description: The state that a restore has brought back.
      properties:
        commit:
          type: integer
          format: int64
          description: The number of the archive's commit.
        moment:
          type: string
          format: date-time
          description: Everything that was written after this time is missing.
        partitions:
          type: array
          items:
            $ref: "#/components/schemas/RestoredPartition"
        took_over:
          type: boolean
          description: Whether the restore fenced the old server.
    RestoredPartition:
      type: object
      properties:
        from_offset:
          type: integer
          format: int64
          description: Messages may be missing from this offset on. New messages get
            the same offsets.
        partition_id:
          type: integer
          format: int32
        stream_id:
          type: integer
          format: int32
        topic_id:
          type: integer
          format: int32
    RetentionHolder:
      type: object
      properties:
        consumer_id:
          type: integer
          format: int64
        consumer_kind:
          type: string
          description: consumer or consumer_group.
          example: consumer
        consumer_name:
          type:
          - string
          - "null"
          example: billing
        offset:
          type: integer
          format: uint64
          description: It protects the messages from this offset on.
          minimum: 0
    RetentionPartition:
      type: object
      properties:
        due_end:
          type: integer
          format: uint64
          description: The messages before this offset are past the limits.
          minimum: 0
        first_offset:
          type: integer
          format: uint64
          description: The offset of the oldest message.
          minimum: 0
        holders:
          type: array
          description: "The 10 slowest of those who protect some of these messages,\
            \ the slowest first."
          items:
            $ref: "#/components/schemas/RetentionHolder"
        partition_id:
          type: integer
          format: int32
    RetentionReply:
      type: object
      properties:
        deletable:
          type: integer
          format: int64
          description: "Those of the due messages that no consumer or group protects.\
            \ The jobs among them that wait or have a result are carried, and stay\
            \ jobs."
        due:
          type: integer
          format: int64
          description: The messages that are past these limits now.
        max_topic_size:
          type: integer
          format: uint64
          description: "Bytes. 18446744073709551615: unlimited."
          minimum: 0
        message_expiry:
          type: integer
          format: uint64
          description: "Microseconds. 18446744073709551615: unlimited."
          minimum: 0
        messages:
          type: integer
          format: int64
          description: All messages of the topic.
        more:
          type: boolean
          description: Whether there are more unprotected readers than these 100.
        partitions:
          type: array
          items:
            $ref: "#/components/schemas/RetentionPartition"
        protecting_groups:
          type: array
          description: The IDs of the groups that protect their jobs even without
            a stored offset.
          items:
            type: integer
            format: int32
        unprotected:
          type: array
          description: The other groups and consumers that lack a stored offset in
            some partitions. Retention does not wait for them there.
          items:
            $ref: "#/components/schemas/UnprotectedReader"
    ScheduleInfo:
      type: object
      properties:
        content_type:
          type:
          - string
          - "null"
        cron:
          type:
          - string
          - "null"
        declared_by:
          type:
          - string
          - "null"
          description: "Who has last declared it: file, code or runtime. It is null\
            \ if none has."
        dropped:
          type: boolean
          description: Whether it is paused only because its declarer has dropped
            it.
        every:
          type:
          - string
          - "null"
        expires:
          type:
          - string
          - "null"
        headers:
          type: object
          additionalProperties:
            type: string
        key:
          type:
          - string
          - "null"
        last_job:
          oneOf:
          - $ref: "#/components/schemas/ScheduleJob"
          - type: "null"
        missed:
          type:
          - integer
          - "null"
          format: int64
          description: How many times have made no job; null while the partition does
            not answer.
        name:
          type: string
        next:
          type: array
          description: The next five times in ISO 8601; empty while it is paused.
          items:
            type: string
        paused:
          type: boolean
        payload:
          type: string
        problem:
          type:
          - string
          - "null"
          description: "Why it cannot send, or why its last job is not known."
        set_by:
          type:
          - string
          - "null"
          description: The user with whose permissions it sends; null if that user
            was deleted.
        task:
          type:
          - string
          - "null"
        unique:
          type: boolean
        zone:
          type: string
    ScheduleJob:
      type: object
      description: A job that a schedule has made.
      properties:
        offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        scheduled_for:
          type: string
          description: The value of its header keptlog-scheduled-for.
        states:
          type: object
          additionalProperties:
            type: string
          description: "The job's state in each group that is known to have it, by\
            \ the group's name."
    SendMessages:
      type: object
      description: "Messages for one partition. Unknown members are refused here.\
        \ Inside a message they get a Keptlog-Warning, unless they ask for a setting."
      example:
        messages:
        - payload: aGVsbG8=
        - id: 7
          payload: d29ybGQ=
        partitioning:
          kind: balanced
          value: ""
      properties:
        context:
          description: "Only with partitioning partition_id: the incarnation of the\
            \ partition that the messages are for. If it is no longer the present\
            \ one, nothing is stored, and the error is history_unavailable."
          oneOf:
          - $ref: "#/components/schemas/PartitionContext"
          - type: "null"
        messages:
          type: array
          items:
            $ref: "#/components/schemas/Message"
        partitioning:
          $ref: "#/components/schemas/Partitioning"
    ServerDurability:
      type: object
      description: "Whether the disk honours fsync, what a power failure could destroy\
        \ right now, and which recovery reports are open."
      properties:
        archive:
          description: Only on a server with an archive.
          oneOf:
          - $ref: "#/components/schemas/Archive"
          - type: "null"
        at_risk:
          $ref: "#/components/schemas/AtRisk"
          description: "What a power failure could destroy right now, over all partitions."
        disk:
          description: null when the server stores nothing on its own disk.
          oneOf:
          - $ref: "#/components/schemas/Disk"
          - type: "null"
        fault_reasons:
          type: array
          description: "The first ten of them, each with its reason."
          items:
            type: string
        faults:
          type: integer
          format: int32
          description: "Partitions that are fenced, damaged or read-only."
        open_reports:
          type: integer
          format: int32
          description: Recovery reports that nobody has resolved yet.
        partitions:
          type: integer
          format: int32
        quarantine_bytes:
          type: integer
          format: int64
          description: Size of the data that recovery moved to quarantine; -1 when
            it is unknown.
    SetSchedule:
      type: object
      example:
        cron: 0 6 * * MON-FRI
        zone: Europe/Berlin
        payload: daily report
      properties:
        content_type:
          type:
          - string
          - "null"
          description: "The default is application/json for valid JSON, and otherwise\
            \ text/plain."
        cron:
          type:
          - string
          - "null"
          description: "The five fields of Unix, or a name such as @daily. Give this\
            \ or every."
        declared_by:
          type:
          - string
          - "null"
          description: "Says that a worker's code declares the schedule, or that an\
            \ application sets it at run time. Neither can change a schedule of the\
            \ other."
          enum:
          - code
          - runtime
          - null
        every:
          type:
          - string
          - "null"
          description: A duration from 1s up. The times are its multiples since 1970
            in UTC.
        expires:
          type:
          - string
          - "null"
          description: "A job that has not begun this long after it was made is skipped,\
            \ such as 10m."
        headers:
          type:
          - object
          - "null"
          additionalProperties:
            type: string
        key:
          type:
          - string
          - "null"
          description: "The key of each job. Without one, the jobs go to partition\
            \ 0."
        paused:
          type:
          - boolean
          - "null"
          description: "Without it, a paused schedule stays paused. Paused times don't\
            \ count as missed."
        payload:
          type:
          - string
          - "null"
          description: The text of each job.
          example: daily report
        task:
          type:
          - string
          - "null"
          description: The task that each job calls. The job gets it as the header
            keptlog-task.
        unique:
          type:
          - boolean
          - "null"
          description: "A job is skipped while an earlier one still waits. Its name\
            \ is the schedule's, which is also its key if it has none."
        zone:
          type:
          - string
          - "null"
          description: The time zone of cron. The default is UTC.
      required:
      - payload
    SignInIssuer:
      type: object
      properties:
        audience:
          type: string
        client_id:
          type: string
        name:
          type: string
        scope:
          type: string
        token_endpoint:
          type:
          - string
          - "null"
          description: The console may call this address. It is null until the server
            has read the issuer's discovery.
        url:
          type: string
    SnapshotRequest:
      type: object
      properties:
        compression:
          type:
          - string
          - "null"
          description: "Stored does not compress the files. All other values mean\
            \ Deflated, which every program can read. Default Deflated."
          enum:
          - Stored
          - Deflated
          - Bzip2
          - Zstd
          - Lzma
          - Xz
          - null
          example: Deflated
        snapshot_types:
          type:
          - array
          - "null"
          description: Default All.
          example:
          - All
          items:
            type: string
            enum:
            - FilesystemOverview
            - ProcessList
            - ResourceUsage
            - Test
            - ServerLogs
            - ServerConfig
            - All
    SnsRefusal:
      type: object
      description: Why the topic has last refused a call as invalid.
      properties:
        at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        reason:
          type: string
    SnsTopicList:
      type: object
      properties:
        more:
          type: boolean
          description: Whether there are more than these 100.
        topics:
          type: array
          items:
            $ref: "#/components/schemas/SnsTopicReply"
    SnsTopicReply:
      type: object
      description: "Each broker counts from its own start, and these are the sums."
      properties:
        attributes:
          type: object
          additionalProperties:
            type: string
          description: Those that differ from their defaults.
        complete:
          type: boolean
          description: Whether all brokers have reported their counts.
        failed:
          type: integer
          format: int64
          description: The messages whose Publish has failed.
        last_refusal:
          oneOf:
          - $ref: "#/components/schemas/SnsRefusal"
          - type: "null"
        name:
          type: string
        published:
          type: integer
          format: int64
        refused:
          type: integer
          format: int64
          description: The calls of Publish and PublishBatch that were refused as
            invalid.
        repeated:
          type: integer
          format: int64
          description: The messages that were recognized as repeats.
        subscriptions:
          type: array
          items:
            $ref: "#/components/schemas/SubscriptionReply"
        tags:
          type: object
          additionalProperties:
            type: string
        unrouted:
          type: integer
          format: int64
          description: The published messages that have reached no queue.
    SourceQueue:
      type: object
      properties:
        group_id:
          type: integer
          format: int32
        name:
          type: string
        topic_id:
          type: integer
          format: int32
    StartMoveTask:
      type: object
      properties:
        messages_per_second:
          type:
          - integer
          - "null"
          format: int32
          description: "Default: no limit."
          example: 100
          maximum: 500
          minimum: 1
    StatsHistoryReply:
      type: object
      description: "Lists of the same length: the values at one position belong to\
        \ the same interval. A latency is null if nothing was measured in the interval."
      properties:
        at_risk_bytes:
          type: array
          items:
            type: integer
            format: int64
        at_risk_messages:
          type: array
          description: Acknowledged messages that were not synced yet at the end of
            the interval.
          items:
            type: integer
            format: int64
        claimed_messages:
          type: array
          description: Messages per second that workers got in claims.
          items:
            type: number
            format: double
        interval_seconds:
          type: integer
          format: int32
          example: 5
        persisted_ack:
          $ref: "#/components/schemas/LatencyHistory"
          description: "From the append of a batch to its acknowledgement, for persisted\
            \ writes."
        polled_messages:
          type: array
          description: Messages per second.
          items:
            type: number
            format: double
        produced_bytes:
          type: array
          description: Bytes per second.
          items:
            type: number
            format: double
        produced_messages:
          type: array
          description: Messages per second.
          items:
            type: number
            format: double
        replicated_ack:
          $ref: "#/components/schemas/LatencyHistory"
          description: The same for replicated writes.
        sync:
          $ref: "#/components/schemas/LatencyHistory"
          description: Duration of an fsync.
        times:
          type: array
          description: "When each interval ended, in seconds since 1970."
          items:
            type: integer
            format: int64
    StatsReply:
      type: object
      description: "The server, its machine and its contents. Sizes are formatted\
        \ for people; times are in microseconds."
      properties:
        available_memory:
          type: string
          example: 5 GB
        cache_metrics:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/CacheMetrics"
          description: "Always empty: the operating system caches messages."
        clients_count:
          type: integer
          format: int32
        consumer_groups_count:
          type: integer
          format: int32
        cpu_usage:
          type: number
          format: double
          description: Percent.
          example: 12.5
        free_disk_space:
          type: string
          example: 80 GB
        hostname:
          type: string
          example: keptlog-1
        iggy_server_semver:
          type: integer
          format: int64
        iggy_server_version:
          type: string
          description: The Iggy version whose HTTP API this server implements.
          example: 0.8.0
        kernel_version:
          type: string
          example: 6.8.0
        memory_usage:
          type: string
          example: 210 MB
        messages_count:
          type: integer
          format: uint64
          minimum: 0
        messages_size_bytes:
          type: string
          example: 1.2 MB
        os_name:
          type: string
          example: Linux
        os_version:
          type: string
          example: 6.8.0
        partitions_count:
          type: integer
          format: int32
        process_id:
          type: integer
          format: int64
        read_bytes:
          type: string
          example: 1.2 MB
        run_time:
          type: integer
          format: uint64
          minimum: 0
        segments_count:
          type: integer
          format: int32
        start_time:
          type: integer
          format: uint64
          minimum: 0
        streams_count:
          type: integer
          format: int32
        threads_count:
          type: integer
          format: int32
        topics_count:
          type: integer
          format: int32
        total_cpu_usage:
          type: number
          format: double
          description: Percent.
          example: 40.0
        total_disk_space:
          type: string
          example: 100 GB
        total_memory:
          type: string
          example: 8 GB
        written_bytes:
          type: string
          example: 1.2 MB
    StoreOffset:
      type: object
      example:
        consumer_id: billing
        partition_id: 0
        offset: 0
      properties:
        consumer_id:
          description: Number or name. Default 1.
          example: billing
          oneOf:
          - $ref: "#/components/schemas/ConsumerId"
          - type: "null"
        consumer_kind:
          type:
          - string
          - "null"
          description: consumer (default) or consumer_group.
          example: consumer
        context:
          description: "The incarnation that was read; null or absent: the present\
            \ one."
          oneOf:
          - $ref: "#/components/schemas/PartitionContext"
          - type: "null"
        offset:
          type: integer
          format: uint64
          description: At most the offset of the newest visible message; a lower offset
            rewinds the consumer.
          example: 0
          minimum: 0
        partition_id:
          type:
          - integer
          - "null"
          format: int64
          description: Default 0.
          example: 0
          maximum: 4294967295
          minimum: 0
      required:
      - offset
    StrandedStream:
      type: object
      properties:
        name:
          type: string
        policy:
          $ref: "#/components/schemas/QuorumPolicy"
        stream_id:
          type: integer
          format: int32
    StreamDetailsReply:
      type: object
      properties:
        created_at:
          type: integer
          format: uint64
          description: Microseconds since the epoch.
          minimum: 0
        id:
          type: integer
          format: int32
        messages_count:
          type: integer
          format: uint64
          minimum: 0
        name:
          type: string
          example: orders
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "Options that were set, by key."
        size:
          type: string
          example: 1.2 MB
        topics:
          type: array
          items:
            $ref: "#/components/schemas/TopicReply"
        topics_count:
          type: integer
          format: int32
        warnings:
          type: array
          description: "Only in a cluster: the drawbacks of the quorum policy."
          items:
            type: string
    StreamPermissions:
      type: object
      properties:
        manage_jobs:
          type: boolean
        manage_stream:
          type: boolean
        manage_topics:
          type: boolean
        poll_messages:
          type: boolean
        read_stream:
          type: boolean
        read_topics:
          type: boolean
        send_messages:
          type: boolean
        topics:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/TopicPermissions"
    StreamReply:
      type: object
      properties:
        created_at:
          type: integer
          format: uint64
          description: Microseconds since the epoch.
          minimum: 0
        id:
          type: integer
          format: int32
        messages_count:
          type: integer
          format: uint64
          minimum: 0
        name:
          type: string
          example: orders
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "Options that were set, by key."
        size:
          type: string
          example: 1.2 MB
        topics_count:
          type: integer
          format: int32
    StreamRequest:
      type: object
      description: "A stream's name and options. On a single node, streams have no\
        \ options."
      properties:
        name:
          type: string
          description: "1 to 255 bytes of UTF-8, without control characters."
          example: orders
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          example: {}
      required:
      - name
    SubscribeQueue:
      type: object
      example:
        attributes:
          RawMessageDelivery: "true"
      properties:
        attributes:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "RawMessageDelivery, FilterPolicyScope, and FilterPolicy as\
            \ a string of JSON. An empty policy removes the filter."
    SubscriptionMatch:
      type: object
      properties:
        matches:
          type: boolean
          description: Whether the message passes the subscription's filter.
        queue:
          type: string
        queue_exists:
          type: boolean
          description: The copy for a queue that does not exist is dropped.
    SubscriptionReply:
      type: object
      properties:
        attributes:
          type: object
          additionalProperties:
            type: string
          description: Those that differ from their defaults.
        delivered:
          type: integer
          format: int64
          description: The copies that the queue has stored.
        dropped:
          type: boolean
          description: "Whether it filters out every message, because its definitions\
            \ file has dropped it."
        filtered:
          type: integer
          format: int64
          description: The messages that did not match the filter.
        group_id:
          type:
          - integer
          - "null"
          format: int32
          description: "That of the queue, or null if the queue is missing."
        missing:
          type: integer
          format: int64
          description: The copies that were dropped because the queue was missing.
        queue:
          type: string
        topic_id:
          type:
          - integer
          - "null"
          format: int32
          description: "That of the queue, or null if the queue is missing."
    SyncLatency:
      type: object
      description: "fsync latency: how long a small write and its fsync take, in microseconds."
      properties:
        max_micros:
          type: number
          format: double
          example: 400.2
        min_micros:
          type: number
          format: double
          example: 80.5
        p50_micros:
          type: number
          format: double
          example: 95.1
        p99_micros:
          type: number
          format: double
          example: 210.0
        samples:
          type: integer
          format: int32
    TaskLastHour:
      type: object
      description: The counts of the last hour.
      properties:
        died:
          type: integer
          format: int64
        done:
          type: integer
          format: int64
        failed:
          type: integer
          format: int64
        failure_share:
          type: number
          format: double
          description: The failed deliveries divided by the done and the failed ones.
        per_second:
          type: number
          format: double
          description: The done jobs divided by recent_seconds.
    TaskReason:
      type: object
      description: Reasons that differ only in numbers or ids count as one. The other
        members describe the latest.
      properties:
        count:
          type: integer
          format: int64
        last_time:
          type: integer
          format: int64
          description: In seconds since 1970.
        offset:
          type: integer
          format: int64
        partition_id:
          type: integer
          format: int32
        reason:
          type: string
    TaskReply:
      type: object
      description: "One task, or in other_tasks the sum of the tasks beyond the limit."
      properties:
        died:
          type: integer
          format: int64
          description: The jobs that have become dead letters.
        done:
          type: integer
          format: int64
          description: The jobs that workers have finished.
        failed:
          type: integer
          format: int64
          description: "The deliveries that ended in a retry, a dead letter or an\
            \ expired lease."
        name:
          type:
          - string
          - "null"
          example: ocr
        reasons:
          type:
          - array
          - "null"
          description: "With the parameter task: up to ten reasons of failures, commonest\
            \ first."
          items:
            $ref: "#/components/schemas/TaskReason"
        recent:
          $ref: "#/components/schemas/TaskLastHour"
        run:
          oneOf:
          - $ref: "#/components/schemas/TaskTimes"
          - type: "null"
        steps:
          oneOf:
          - $ref: "#/components/schemas/TaskSteps"
          - type: "null"
        wait:
          oneOf:
          - $ref: "#/components/schemas/TaskTimes"
          - type: "null"
    TaskSteps:
      type: object
      description: "With steps=true: lists as long as times. A mean is null if nothing\
        \ was measured in its step."
      properties:
        died:
          type: array
          items:
            type: integer
            format: int64
        done:
          type: array
          items:
            type: integer
            format: int64
        failed:
          type: array
          items:
            type: integer
            format: int64
        mean_run_ms:
          type: array
          items:
            type:
            - integer
            - "null"
            format: int64
        mean_wait_ms:
          type: array
          items:
            type:
            - integer
            - "null"
            format: int64
    TaskTimes:
      type: object
      description: "Of the last hour, and absent if nothing was measured. wait is\
        \ the time from when a job was due to its first delivery, and run is the time\
        \ from a delivery to its outcome."
      properties:
        median_ms:
          type: integer
          format: int64
        p95_ms:
          type: integer
          format: int64
    TasksReply:
      type: object
      description: "Each server counts in memory, so a restart or a failover loses\
        \ its share."
      properties:
        complete:
          type: boolean
          description: "False if a broker did not answer, or a partition has no owner."
        counted_since:
          type: integer
          format: int64
          description: "Since when no job is missing, in seconds since 1970."
        other_tasks:
          oneOf:
          - $ref: "#/components/schemas/TaskReply"
          - type: "null"
        recent_seconds:
          type: integer
          format: int64
          description: How long the last hour is. It is shorter after a start.
        step_seconds:
          type: integer
          format: int64
          example: 60
        tasks:
          type: array
          description: Sorted by name.
          items:
            $ref: "#/components/schemas/TaskReply"
        times:
          type:
          - array
          - "null"
          description: "With steps=true: when each step ends, in seconds since 1970,\
            \ oldest first."
          items:
            type: integer
            format: int64
    TokenExplanation:
      type: object
      properties:
        accepted:
          type: boolean
        claims:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
          description: "The values that an identity can match, if the token is valid."
        reason:
          type: string
        users:
          type: array
          description: The users whom the token can act as.
          items:
            type: string
    TokenInfo:
      type: object
      properties:
        expiry_at:
          type:
          - integer
          - "null"
          format: int64
          description: Expiry in microseconds since the epoch; null when the token
            never expires.
        name:
          type: string
    TokenRequest:
      type: object
      properties:
        token:
          type: string
          description: The complete token.
          example: YOUR_TOKEN
      required:
      - token
    TopicDetailsReply:
      type: object
      properties:
        carried_size:
          type:
          - string
          - "null"
          description: "Of the jobs that have outlived retention, because they wait\
            \ or have a result. Absent if there are none. size and messages_count\
            \ leave them out."
          example: 1.2 MB
        compression_algorithm:
          type: string
          example: none
        created_at:
          type: integer
          format: uint64
          description: Microseconds since the epoch.
          minimum: 0
        id:
          type: integer
          format: int32
        idempotency_reach:
          type: integer
          format: uint64
          description: "Microseconds. How far back retries are recognised: idempotency_window,\
            \ or less if memory was short."
          minimum: 0
        max_topic_size:
          type: integer
          format: uint64
          description: "Bytes. 18446744073709551615: unlimited."
          minimum: 0
        message_expiry:
          type: integer
          format: uint64
          description: "Retention in microseconds. 18446744073709551615: unlimited."
          minimum: 0
        messages_count:
          type: integer
          format: uint64
          minimum: 0
        name:
          type: string
          example: events
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "All options in effect, by key."
        original_size:
          type: string
          description: What the size would be without stored_compression.
          example: 1.2 MB
        partitions:
          type: array
          items:
            $ref: "#/components/schemas/PartitionReply"
        partitions_count:
          type: integer
          format: int32
        replication_factor:
          type: integer
          format: int32
          description: "Copies of each message: 1 on a single node, the stream's write_quorum\
            \ in a cluster."
        size:
          type: string
          description: As stored.
          example: 1.2 MB
    TopicPermissions:
      type: object
      properties:
        manage_jobs:
          type: boolean
        manage_topic:
          type: boolean
        poll_messages:
          type: boolean
        read_topic:
          type: boolean
        send_messages:
          type: boolean
    TopicReply:
      type: object
      properties:
        carried_size:
          type:
          - string
          - "null"
          description: "Of the jobs that have outlived retention, because they wait\
            \ or have a result. Absent if there are none. size and messages_count\
            \ leave them out."
          example: 1.2 MB
        compression_algorithm:
          type: string
          example: none
        created_at:
          type: integer
          format: uint64
          description: Microseconds since the epoch.
          minimum: 0
        id:
          type: integer
          format: int32
        max_topic_size:
          type: integer
          format: uint64
          description: "Bytes. 18446744073709551615: unlimited."
          minimum: 0
        message_expiry:
          type: integer
          format: uint64
          description: "Retention in microseconds. 18446744073709551615: unlimited."
          minimum: 0
        messages_count:
          type: integer
          format: uint64
          minimum: 0
        name:
          type: string
          example: events
        options:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/OptionReply"
          description: "All options in effect, by key."
        original_size:
          type: string
          description: What the size would be without stored_compression.
          example: 1.2 MB
        partitions_count:
          type: integer
          format: int32
        replication_factor:
          type: integer
          format: int32
          description: "Copies of each message: 1 on a single node, the stream's write_quorum\
            \ in a cluster."
        size:
          type: string
          description: As stored.
          example: 1.2 MB
    TopicSchedules:
      type: object
      properties:
        schedules:
          type: array
          items:
            $ref: "#/components/schemas/ScheduleInfo"
        stream_id:
          type: integer
          format: int32
        stream_name:
          type: string
        topic_id:
          type: integer
          format: int32
        topic_name:
          type: string
    UndeclaredResource:
      type: object
      properties:
        kind:
          type: string
          description: "As for a change, or option."
        name:
          type: string
    UnprotectedReader:
      type: object
      properties:
        consumer_id:
          type: integer
          format: int64
        consumer_kind:
          type: string
          description: consumer or consumer_group.
          example: consumer
        consumer_name:
          type:
          - string
          - "null"
          example: billing
        deletable:
          type: integer
          format: int64
          description: Those of them that retention may delete now.
        messages:
          type: integer
          format: int64
          description: The messages in those partitions.
        partitions_without_offset:
          type: integer
          format: int32
    UpdateGroup:
      type: object
      properties:
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "order (key, partition or none), start (first, now or a time),\
            \ lease, backoff, backoff_max, max_deliveries, dead_letter_topic, dead_letter_queue,\
            \ on_dead_letter (block or skip), delay, paused, pause_after, rate_limit\
            \ (such as 10/s), max_in_flight, rate_limit_per_key, max_in_flight_per_key,\
            \ fair, result_expiry, queue. Durations need a unit. Null returns an option\
            \ to its default."
          example:
            paused: false
        reset:
          type:
          - array
          - "null"
          description: Keys of options that return to their default.
          example: []
          items:
            type: string
          uniqueItems: true
    UpdateStream:
      type: object
      description: "Changes, each a member of its own: the name, and in a cluster\
        \ the options of GET /options/stream. Null or absent members stay unchanged."
      properties:
        name:
          type:
          - string
          - "null"
          example: orders
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "The same options once more, for older clients."
          example: {}
        reset:
          type:
          - array
          - "null"
          description: Keys of options that return to the server's default.
          example: []
          items:
            type: string
          uniqueItems: true
    UpdateTopic:
      type: object
      description: "Changes, each a member of its own. Null or absent members stay\
        \ unchanged."
      properties:
        compression_algorithm:
          type:
          - string
          - "null"
          description: none or gzip. It is only remembered; stored_compression compresses.
          example: none
        max_topic_size:
          description: "Bytes or a size. 0: the server's default."
          example: 10737418240
          oneOf:
          - $ref: "#/components/schemas/OptionText"
          - type: "null"
        message_expiry:
          description: "Microseconds or a time. 0: the server's default."
          example: 604800000000
          oneOf:
          - $ref: "#/components/schemas/OptionText"
          - type: "null"
        name:
          type:
          - string
          - "null"
          example: events
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "The same options once more, for older clients."
          example: {}
        reset:
          type:
          - array
          - "null"
          description: Keys of options that return to their default.
          example: []
          items:
            type: string
          uniqueItems: true
    UpdateUserRequest:
      type: object
      properties:
        options:
          type:
          - object
          - "null"
          additionalProperties:
            $ref: "#/components/schemas/OptionText"
          description: "Must be empty: there are no user options."
          example: {}
        reset:
          type:
          - array
          - "null"
          description: "Must be empty: no member has a default to return to."
          example: []
          items:
            type: string
          uniqueItems: true
        status:
          type:
          - string
          - "null"
          enum:
          - active
          - inactive
          - null
        username:
          type:
          - string
          - "null"
          description: 3 to 50 bytes.
          example: orders-writer
    UserDetails:
      type: object
      properties:
        created_at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        id:
          type: integer
          format: int32
        identities:
          type:
          - array
          - "null"
          description: Absent if there are none.
          items:
            $ref: "#/components/schemas/Identity"
        options:
          type: object
          additionalProperties:
            type: string
          description: "Always empty: there are no user options."
        permissions:
          oneOf:
          - $ref: "#/components/schemas/Permissions"
          - type: "null"
        status:
          type: string
          enum:
          - active
          - inactive
        username:
          type: string
    UserHeader:
      type: object
      properties:
        key:
          $ref: "#/components/schemas/HeaderPart"
        value:
          $ref: "#/components/schemas/HeaderPart"
    UserInfo:
      type: object
      properties:
        created_at:
          type: integer
          format: int64
          description: Microseconds since the epoch.
        id:
          type: integer
          format: int32
        options:
          type: object
          additionalProperties:
            type: string
          description: "Always empty: there are no user options."
        status:
          type: string
          enum:
          - active
          - inactive
        username:
          type: string
    Worker:
      type: object
      description: "A user at an address with a User-Agent. After a restart, only\
        \ the user of a running job is known."
      properties:
        address:
          type:
          - string
          - "null"
          description: "Only for its own user, and with read_servers."
        jobs:
          type: array
          description: The ten of them that it has held longest.
          items:
            $ref: "#/components/schemas/HeldJob"
        last_seen:
          type:
          - string
          - "null"
          format: date-time
        running:
          type: integer
          format: int32
          description: The jobs that it holds.
        user:
          type:
          - string
          - "null"
          description: null if the user was deleted.
        user_agent:
          type:
          - string
          - "null"
        waiting:
          type: integer
          format: int32
          description: Its claims that wait for a job.
    Workers:
      type: object
      properties:
        complete:
          type: boolean
          description: "false if a broker did not answer, or there is more than can\
            \ be listed."
        workers:
          type: array
          description: "The busiest first; at most 1,000."
          items:
            $ref: "#/components/schemas/Worker"
    ZooKeeperReply:
      type: object
      properties:
        address:
          type: string
          example: zk-1:2181
        role:
          type:
          - string
          - "null"
          description: "leader, follower, observer or standalone; absent unless it\
            \ is up."
          example: leader
        up:
          type: boolean
          description: Whether it answers and is part of the quorum.
  securitySchemes:
    basic:
      description: "Username and password, or any name and a personal access token."
      scheme: basic
      type: http
    bearer:
      description: "An access token from /users/login, a personal access token, or\
        \ the token of an outside issuer. If that matches several users, the header\
        \ Keptlog-User chooses one."
      scheme: bearer
      type: http
