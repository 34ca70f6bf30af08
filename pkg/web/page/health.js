// @ts-check
// The readiness, the version, the schedule and the autoscalers of workloads, in words.

import { now } from './api.js';
import { moment } from './units.js';

/** @typedef {NonNullable<WorkloadHealth['readiness']>} Readiness */
/** @typedef {NonNullable<WorkloadHealth['schedule']>} Schedule */
/** @typedef {NonNullable<WorkloadHealth['autoscalers']>[number]} Autoscaler */

/** @param {Readiness} [readiness] it is absent if it is unknown */
export const lacksPods = readiness => Boolean(readiness && readiness.ready < readiness.desired);

/**
 * @param {Readiness} [readiness]
 * @returns {string} such as "2 of 3 ready" or, without a desired number, "2 ready, 1 not ready"
 */
export function readyText(readiness) {
  if (!readiness) return '';
  const { ready, desired, desiredUnknown } = readiness;
  if (!desiredUnknown) return `${ready} of ${desired} ready`;
  return ready < desired ? `${ready} ready, ${desired - ready} not ready` : `${ready} ready`;
}

/**
 * @param {Readiness} [readiness]
 * @returns {string | undefined} the class of a readiness that lacks pods
 */
export function readyTone(readiness) {
  if (!lacksPods(readiness)) return undefined;
  return readiness?.ready ? 'warm' : 'bad';
}

/**
 * @param {string} image
 * @returns {string} its tag, or else the start of its digest, or else its name
 */
function versionOf(image) {
  const [reference, digest = ''] = image.slice(image.lastIndexOf('/') + 1).split('@');
  const [name, tag] = reference.split(':');
  return tag || digest.slice(0, 'sha256:'.length + 7) || name;
}

/**
 * @param {WorkloadHealth} workload
 * @returns {{text: string, title: string} | undefined} what its pods run, such as "v1 → v2, 0 of 3 updated", and the images
 */
export function runningVersion({ version }) {
  if (!version) return undefined;
  const { image, update } = version;
  const images = update?.image ? [image, update.image] : [image];
  const progress = update ? `, ${update.updated}\u00a0of\u00a0${update.pods}\u00a0updated` : '';
  return { text: images.map(versionOf).join(' → ') + progress, title: images.join(' → ') };
}

/** @param {Schedule} schedule */
export const lastSuccessText = ({ lastSuccess }) =>
  lastSuccess ? `Succeeded ${moment(lastSuccess)}` : 'No success yet';

/** @param {Schedule} schedule */
export function nextRunText({ suspended, nextRun }) {
  if (suspended) return 'Suspended';
  if (!nextRun) return '';
  return `${nextRun < now() ? 'Due since' : 'Next run'} ${moment(nextRun)}`;
}

/**
 * @param {Autoscaler} autoscaler
 * @returns {string} a few words on its state
 */
export function autoscalerState({ desiredReplicas, maxReplicas, trouble }) {
  if (desiredReplicas === undefined) return trouble ? 'failing' : 'inactive';
  return trouble ? `at its maximum of ${maxReplicas}` : `wants ${desiredReplicas} of ${maxReplicas}`;
}
