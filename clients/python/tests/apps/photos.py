# SPDX-License-Identifier: Apache-2.0
import keptlog

photos = keptlog.Queue("photos", max_deliveries=5, backoff="2s")


@photos.task
def resize(url: str, width: int = 200) -> dict[str, str]:
    job = keptlog.current_job()  # id, key, delivery_count, scheduled_for, cancelled
    job.progress({"step": "download"})
    if not url.endswith(".png"):
        raise keptlog.Reject("not a photo")  # a dead letter at once; any other exception is retried
    return {"url": f"{url}?w={width}"}


resize.schedule("nightly", cron="0 3 * * *", zone="Europe/Berlin", arguments={"url": "logo.png"})

if __name__ == "__main__":
    job = resize.with_options(key="acme", delay=1).send(url="cat.png")
    print(job.id, job.result(timeout=30))  # or keptlog.JobFailed, or TimeoutError
    print(photos.job(job.id).status().state)  # in any process; photos.job(job.id).cancel()
