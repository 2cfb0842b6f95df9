# SPDX-License-Identifier: Apache-2.0
"""What schemathesis has to be told of bodies that it does not know."""
import json

import schemathesis


@schemathesis.hook
def map_query(context, query):
    """Shortens the waits of polls: after 15 s the tool takes a poll that waits for a server that does not answer."""
    if query and isinstance(query.get("wait_us"), int):
        query["wait_us"] %= 1_000_000
    return query


@schemathesis.serializer("application/x-ndjson", "application/vnd.keptlog.calls")
def lines(context, value):
    """Lines as they are; whatever else it makes up is sent as one line of JSON."""
    if isinstance(value, bytes):
        return value
    text = value if isinstance(value, str) else json.dumps(value)
    return text.encode("utf-8", "surrogatepass")
