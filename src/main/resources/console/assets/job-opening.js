// SPDX-License-Identifier: Apache-2.0
// Leads from a message that was just stored in a topic to its job, although the topic may have any number of groups.
import {get, path} from './api.js';
import {jobAddress, searchAddress} from './job-names.js';
import {readJob} from './job-reading.js';
import {go} from './router.js';
import {notice} from './ui.js';

/**
 * Returns the job's page if the topic has one group, and a search that shows it in all of them if it has several.
 * Returns null if no group has the job.
 * @param {string} topic the topic's path
 * @param {import('./job-names.js').Job} job
 */
async function addressInTopic(topic, job) {
  const groups = await get(`${topic}/consumer-groups`);
  for (const group of groups) {
    const at = topic + path`/consumer-groups/${group.id}`;
    // A group that starts at a later time was not given the job.
    const found = await readJob(at, job).catch((e) => (e.status === 404 ? null : Promise.reject(e)));
    if (found) {
      return groups.length === 1 ? jobAddress(at, found) : searchAddress(found.message_id);
    }
  }
  return null;
}

/**
 * Opens the job's page, unless the user has gone elsewhere meanwhile. Does not throw, because the job is stored in any case.
 * @param {string} topic the topic's path
 * @param {import('./job-names.js').Job} job
 */
export async function openJob(topic, job) {
  const from = location.hash;
  try {
    const address = await addressInTopic(topic, job);
    if (address === null) {
      notice('No queue or group of the topic has the job, so no worker will run it yet.', 'bad');
    } else if (location.hash === from) {
      go(address);
    }
  } catch (e) {
    notice(`The job is stored, but its page could not be found. ${e.message}`, 'bad');
  }
}
