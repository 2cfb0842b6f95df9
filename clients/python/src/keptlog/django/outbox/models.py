# SPDX-License-Identifier: Apache-2.0
from django.db import models


class Row(models.Model):
    """Tells Django of the table, so that tests create and empty it. The library itself uses plain SQL."""

    seq = models.BigAutoField(primary_key=True)
    id = models.CharField(max_length=36, unique=True)
    tx = models.CharField(max_length=36)
    stream = models.CharField(max_length=255)
    queue = models.CharField(max_length=80)
    kind = models.CharField(max_length=16)
    subject = models.CharField(max_length=36, null=True)
    key_hash = models.CharField(max_length=32, null=True)
    idempotency_key = models.TextField(null=True)
    body = models.TextField()
    error = models.TextField(null=True)

    class Meta:
        db_table = "keptlog_outbox"
        default_permissions = ()
