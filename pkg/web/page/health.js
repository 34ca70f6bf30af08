// @ts-check
// The readiness, the version and the autoscalers of workloads, in words.

/** @typedef {{ready: number, desired: number}} Readiness */
/** @typedef {NonNullable<WorkloadHealth['autoscalers']>[number]} Autoscaler */

/** @param {Readiness} [readiness] it is absent if it is unknown */
export const lacksPods = readiness => Boolean(readiness && readiness.ready < readiness.desired);

/** @param {Readiness} [readiness] */
export const readyText = readiness => (readiness ? `${readiness.ready} of ${readiness.desired} ready` : '');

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
export function versionOf(image) {
  const [reference, digest = ''] = image.slice(image.lastIndexOf('/') + 1).split('@');
  const [name, tag] = reference.split(':');
  return tag || digest.slice(0, 'sha256:'.length + 7) || name;
}

/**
 * @param {Autoscaler} autoscaler
 * @returns {string} a few words on its state
 */
export function autoscalerState({ desiredReplicas, maxReplicas, trouble }) {
  if (desiredReplicas === undefined) return trouble ? 'failing' : 'inactive';
  return trouble ? `at its maximum of ${maxReplicas}` : `wants ${desiredReplicas} of ${maxReplicas}`;
}
