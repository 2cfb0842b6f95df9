# SPDX-License-Identifier: Apache-2.0
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import ProjectState

from keptlog._outbox import create_statements


class CreateTable(migrations.CreateModel):
    """Uses the SQL that all of Keptlog's libraries share, so another one may already have created the table."""

    def database_forwards(
        self, app_label: str, schema_editor: BaseDatabaseSchemaEditor, from_state: ProjectState, to_state: ProjectState
    ) -> None:
        if self.allow_migrate_model(schema_editor.connection.alias, to_state.apps.get_model(app_label, self.name)):
            for statement in create_statements(schema_editor.connection.vendor):
                schema_editor.execute(statement)


class Migration(migrations.Migration):
    initial = True

    operations = (
        CreateTable(
            name="Row",
            fields=[
                ("seq", models.BigAutoField(primary_key=True, serialize=False)),
                ("id", models.CharField(max_length=36, unique=True)),
                ("tx", models.CharField(max_length=36)),
                ("stream", models.CharField(max_length=255)),
                ("queue", models.CharField(max_length=80)),
                ("kind", models.CharField(max_length=16)),
                ("subject", models.CharField(max_length=36, null=True)),
                ("key_hash", models.CharField(max_length=32, null=True)),
                ("idempotency_key", models.TextField(null=True)),
                ("body", models.TextField()),
                ("error", models.TextField(null=True)),
            ],
            options={"db_table": "keptlog_outbox", "default_permissions": ()},
        ),
    )
