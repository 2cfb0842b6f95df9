# SPDX-License-Identifier: Apache-2.0
from typing import assert_type

import keptlog

queue = keptlog.Queue("photos", backoff="2s")
keptlog.Queue("photos", max_deliveries="many")  # type: ignore[arg-type]


@queue.task
def resize(url: str, width: int = 200) -> dict[str, str]:
    return {url: str(width)}


@queue.task(name="count", time_limit="1m")
async def count(word: str) -> int:
    return len(word)


async def use() -> None:
    assert_type(resize.send("a.png").result(), dict[str, str])
    assert_type(resize.with_options(key="a").send(url="a.png", width=1).result(), dict[str, str])
    assert_type(await (await count.send_async("a")).result_async(), int)
    assert_type(count.job("id").result(), int)
    assert_type(await count("a"), int)
    sent = queue.send_many([resize.prepare("a.png")], last=count.prepare("a"))
    assert_type(sent.results(), list[dict[str, str]])
    assert_type(sent.last.result(), int)
    assert_type((await queue.send_many_async([count.prepare("a")])).last, None)
    resize.prepare(url=1)  # type: ignore[arg-type]
    resize.send(url=1)  # type: ignore[arg-type]
    resize.send()  # type: ignore[call-arg]
    resize.with_options(delay=1).send("a.png", height=1)  # type: ignore[call-arg]
    await count.send_async(1)  # type: ignore[arg-type]
