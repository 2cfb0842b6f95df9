# SPDX-License-Identifier: Apache-2.0
import keptlog

orders = keptlog.Queue("orders")
hooked = []


def add_tenant(job):
    job.headers["tenant"] = f"acme {job.id}"


def hook(job):
    hooked.append(job.task)
    yield
