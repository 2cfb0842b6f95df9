// SPDX-License-Identifier: Apache-2.0
// What the product's terms mean, a sentence or two each. docs/concepts/receipts.md has the whole story.

export const POLICIES = {
  replicated: {
    title: 'Replicated',
    text: 'Writes are acknowledged as soon as the operating system has them. They survive a crash of Keptlog, but a power failure can lose about the last second.',
    short: 'Acknowledged messages survive a crash of Keptlog.',
    cluster: 'Writes are acknowledged when enough bookies (the ack quorum) have written them to disk.',
  },
  persisted: {
    title: 'Persisted',
    text: 'Writes are acknowledged after fsync, so they also survive a power failure. Each write waits for the disk.',
    short: 'Acknowledged messages survive a power failure.',
    cluster: 'Writes are acknowledged when enough bookies (the ack quorum) have written them to disk. Only bookies that are known to fsync are used.',
  },
};

export const OFFSET_POLICIES = {
  replicated: {title: 'Replicated', text: 'Stored offsets survive a crash of Keptlog. After a power failure, consumers may read a few messages again.'},
  persisted: {title: 'Persisted', text: 'Stored offsets also survive a power failure. Storing one waits for the disk.'},
};

export const RETENTION_LIMITS = 'Retention keeps the messages after a stored offset, and the jobs of queues and of groups that protect them. It does not wait for a consumer in a partition where that has no stored offset.';

/** Labels of topic options; hints replace the server's own descriptions. */
export const TOPIC_OPTIONS = {
  message_expiry: {label: 'Retention time', placeholder: 'unlimited', hint: `Messages are deleted after this time, or earlier if the retention size is reached. Example: 7 days. ${RETENTION_LIMITS}`},
  max_topic_size: {label: 'Retention size', placeholder: 'unlimited', hint: `The oldest messages are deleted when the topic grows beyond this size, even before the retention time. At least one segment (1 GiB by default). Example: 10 GiB. ${RETENTION_LIMITS}`},
  segment_size: {label: 'Segment size'},
  consumer_offset_durability: {label: 'Durability of consumer offsets'},
  messages_required_to_save: {label: 'fsync after messages'},
  size_of_messages_required_to_save: {label: 'fsync after bytes'},
  preallocate_segments: {label: 'Reserve disk space in advance'},
  stored_compression: {label: 'Stored compression', placeholder: 'none', hint: 'none, lz4 or zstd. It applies to new messages; readers get the bytes that were sent. zstd saves the most space.'},
  idempotency_window: {label: 'Idempotency window', placeholder: '1 hour', hint: 'How long a retry with the same Idempotency-Key is recognised, from 1 second to 30 days. In a queue, a window below 1 hour applies only to SQS and SNS.'},
  compression_algorithm: {label: 'Compression (only remembered, not applied)'},
  partition_resize_policy: {label: 'Changing the number of partitions'},
  replication_factor: {label: 'Replication factor'},
};

export const STREAM_OPTIONS = {
  ensemble_size: {label: 'Ensemble size (E)', hint: 'The number of bookies over which messages are spread.'},
  write_quorum: {label: 'Write quorum (Qw)', hint: 'The number of copies of each message.'},
  ack_quorum: {label: 'Ack quorum (Qa)', hint: 'The number of copies that must be on disk before a write is acknowledged.'},
  guarantee_write_quorum: {label: 'Guarantee the write quorum', hint: 'Restores missing copies in the background.'},
};

const FAILURES = {
  process_crash: ['Keptlog crashes', 'SIGKILL, out of memory, or a bug'],
  power_loss: ['The machine loses power', 'or the operating system crashes'],
  device_loss: ['The disk is lost', 'A single node stores a single copy'],
  cluster_loss: ['The cluster is lost', 'ZooKeeper, or all bookies'],
};

/** A failure's name and what it is. */
export function failure(code) {
  if (FAILURES[code]) {
    return FAILURES[code];
  }
  const bookies = /^loss_of_(.+)_bookie(s?)$/.exec(code);
  return bookies ? [`Loss of ${bookies[1].replaceAll('_', ' ')} bookie${bookies[2]}`, 'Machines or disks of the cluster'] : [spaced(code), ''];
}

export const VERDICTS = {
  kept: {text: 'nothing lost', tone: 'good'},
  unknown: {text: 'unknown', tone: 'warn'},
  may_be_lost: {text: 'possible loss', tone: 'warn'},
  lost: {text: 'everything lost', tone: 'bad'},
};

export const STORED_IN = {
  page_cache: 'The operating system has the message. It survives a crash of Keptlog; until the next fsync, a power failure would lose it.',
  stable_storage: 'The message is on disk and survives a power failure.',
  ack_quorum: 'The message is on the disks of several bookies (the ack quorum).',
};

export const STATES = {
  open: {text: 'open', tone: 'good'},
  fenced: {text: 'fenced', tone: 'bad', why: 'An fsync failed. No writes are accepted until a restart has checked the data.'},
  damaged: {text: 'damaged', tone: 'bad', why: 'Messages before the damage can be read. No writes are accepted.'},
  read_only: {text: 'read-only', tone: 'warn', why: 'No writes are accepted, for example because the disk is full.'},
  closed: {text: 'closed', tone: 'plain', why: 'The partition is not open on this server.'},
};

export const GAP_REASONS = {
  retention: 'deleted by retention',
  deletion: 'deleted on request',
  recovery: 'lost in a crash and cut by recovery',
  damage: 'damaged',
};

export const DISK = {
  plausible: {text: 'fsync looks plausible', tone: 'good'},
  doubtful: {text: 'doubtful', tone: 'warn'},
  volatile: {text: 'volatile', tone: 'bad'},
};

/** torn_tail as "torn tail". */
export function spaced(code) {
  return String(code).replaceAll('_', ' ');
}
