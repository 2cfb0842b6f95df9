# SPDX-License-Identifier: Apache-2.0
"""A sender and a worker with boto3, on a FIFO queue. checks/sqs.py describes what they read and print."""
import os
import sys
import threading
import time

import boto3
from botocore.exceptions import BotoCoreError, ClientError

sqs = boto3.client("sqs")
url = sqs.create_queue(QueueName="boto3.fifo", Attributes={"FifoQueue": "true", "VisibilityTimeout": "5"})["QueueUrl"]


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def send() -> None:
    for job in map(int, sys.stdin):
        try:
            sqs.send_message(QueueUrl=url, MessageBody=str(job), MessageGroupId=str(job % 3), MessageDeduplicationId=str(job))
            say(f"sent {job}")
        except (BotoCoreError, ClientError) as e:
            say(f"failed {job} {e}")


threading.Thread(target=send, daemon=True).start()
while True:
    try:
        for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=20).get("Messages", []):
            say(f"began {message['Body']}")
            while os.path.exists("hold"):
                time.sleep(0.05)
            say(f"done {message['Body']}")
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    except (BotoCoreError, ClientError) as e:
        say(f"retrying after {e}")
        time.sleep(1)
