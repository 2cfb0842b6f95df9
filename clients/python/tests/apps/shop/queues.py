# SPDX-License-Identifier: Apache-2.0
import keptlog

orders = keptlog.Queue("orders")
hooked = []


def hook(job):
    hooked.append(job.task)
    yield
