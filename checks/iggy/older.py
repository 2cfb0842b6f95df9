# SPDX-License-Identifier: Apache-2.0
"""The life cycle of a topic with an Iggy client of the 0.9 API over HTTP (PyPI: apache-iggy 0.9.0).

Usage: older.py URL USER PASSWORD. A step that fails does not stop the next ones.
"""

import asyncio
import os
import sys
import time
from datetime import timedelta

from apache_iggy import Consumer, Durability, HttpConfig, IggyClient, IggyExpiry, Partitioning, PollingStrategy, SendMessage

STREAM = f"iggy-older-{time.time_ns() // 1000}"
TOPIC = "events"


async def log_in(client):
    await client.connect()
    await client.ping()
    await client.login_user(*sys.argv[2:4])


async def create(client):
    await client.create_stream(STREAM)
    await client.create_topic(STREAM, TOPIC, 2, durability=Durability.PERSISTED)
    topic = await client.get_topic(STREAM, TOPIC)
    assert topic.partitions_count == 2, topic.partitions_count
    assert len(await client.get_topics(STREAM)) == 1


async def produce(client):
    sent = await client.send_messages(STREAM, TOPIC, Partitioning.partition_id(1), [SendMessage("a"), SendMessage("b")])
    assert sent.confirmations[0].base_offset == 0, sent
    await client.send_messages(STREAM, TOPIC, Partitioning.messages_key("key"), [SendMessage("by key")])


async def poll(client, strategy, auto_commit=False, count=10):
    polled = await client.poll_messages(
        STREAM, TOPIC, consumer=Consumer.Single(7), polling_strategy=strategy, count=count, auto_commit=auto_commit, partition_id=1
    )
    return [message.payload().decode() for message in polled]


async def poll_and_commit(client):
    polled = await poll(client, PollingStrategy.First())
    assert polled[:2] == ["a", "b"], polled
    assert await poll(client, PollingStrategy.Next(), True, 1) == ["a"]
    assert await poll(client, PollingStrategy.Next(), True, 1) == ["b"]


async def update(client):
    await client.update_topic(STREAM, TOPIC, TOPIC, message_expiry=IggyExpiry.ExpireDuration(timedelta(hours=1)))
    await client.create_partitions(STREAM, TOPIC, 1)
    await client.delete_partitions(STREAM, TOPIC, 1)


async def purge(client):
    await client.purge_topic(STREAM, TOPIC)
    assert await poll(client, PollingStrategy.First()) == []


async def delete(client):
    await client.delete_topic(STREAM, TOPIC)
    await client.delete_stream(STREAM)
    await client.logout_user()


async def main():
    client = IggyClient(HttpConfig(api_url=sys.argv[1]))
    failed = 0
    steps = [log_in, create, produce, poll_and_commit, update, purge, delete]
    for step in steps:
        name = step.__name__.replace("_", " ")
        try:
            await step(client)
            print(f"ok      {name}")
        except Exception as error:  # Each step reports its own failure.
            failed += 1
            print(f"FAILED  {name}: {error!r}")
    print(f"{len(steps) - failed} passed, {failed} failed", flush=True)
    # The client's native part sometimes aborts while Python ends.
    os._exit(1 if failed else 0)


asyncio.run(main())
