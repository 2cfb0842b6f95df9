// SPDX-License-Identifier: Apache-2.0
// Says on which page each finding is cured, or shown in full if its cure is outside the console.
import {path} from './api.js';
import {currentUser} from './permissions.js';

/**
 * @typedef {object} Finding
 * @property {string} reason
 * @property {string} severity
 * @property {string} text
 * @property {string} [advice]
 * @property {string} [bookie]
 * @property {{stream_id: number, topic_id: number, id: number}} [group]
 * @property {{kind: string, stream_id?: number, topic_id?: number, user_id?: number}} [subject]
 */

export const SERVER_PAGE = '#/server';

/** The findings that name no group, bookie or other subject. All that are missing here belong to the server's page. */
const BY_REASON = [
  [['report_open'], '#/recovery', 'the reports'],
  [['archive_failing', 'archive_problem', 'archive_behind'], '#/archive', 'the archive'],
  [['no_owner', 'zookeeper_down', 'no_spare_bookie', 'not_redundant', 'metadata_large'], '#/cluster', 'the cluster'],
  [['sender_stopped', 'credential_expires', 'access_keys_unprotected'], '#/users', 'the users'],
];

const tab = (subject, name) => path`#/streams/${subject.stream_id}/topics/${subject.topic_id}/${name}`;

/** Users need no permission for the pages of their own credentials. */
const ofUser = ({user_id: id}, name) => (id === currentUser().id ? `#/${name}` : path`#/users/${id}/${name}`);

const BY_SUBJECT = {
  inbox: (subject) => [tab(subject, 'inboxes'), 'the inboxes'],
  schedule: (subject) => [tab(subject, 'schedules'), 'the schedules'],
  group: (subject) => [tab(subject, 'consumers'), 'the topic’s groups'],
  sns_topic: (subject) => [path`#/streams/${subject.stream_id}`, 'the stream'],
  token: (subject) => [ofUser(subject, 'tokens'), 'the tokens'],
  access_key: (subject) => [ofUser(subject, 'access-keys'), 'the access keys'],
};

/**
 * The text of a partition's fault begins with its IDs.
 * @param {Finding} finding
 */
export const partitionOf = ({text}) =>
  /^partition (?<stream_id>\d+)\/(?<topic_id>\d+)\/(?<id>\d+)(?<rest>:.*)/s.exec(text)?.groups;

/**
 * Returns the address of the finding's page, and what that page shows.
 * @param {Finding} finding
 * @returns {[string, string]}
 */
export function pageOf(finding) {
  const {group, bookie, subject, reason} = finding;
  if (group) {
    return [path`#/groups/${group.stream_id}/${group.topic_id}/${group.id}`, 'the jobs'];
  }
  if (bookie) {
    return ['#/cluster', 'the cluster'];
  }
  const partition = partitionOf(finding);
  if (partition) {
    return [tab(partition, 'durability'), 'the partitions'];
  }
  return (
    BY_SUBJECT[subject?.kind]?.(subject) ??
    BY_REASON.find(([reasons]) => reasons.includes(reason))?.slice(1) ?? [SERVER_PAGE, 'the server']
  );
}
