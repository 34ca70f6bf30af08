// @ts-check
// The readiness and the autoscalers of workloads.
import { h } from './dom.js';

/** @typedef {{ready: number, desired: number}} Readiness */
/** @typedef {{name: string, minReplicas: number, maxReplicas: number, trouble?: string}} Autoscaler */

/** @param {Readiness} [readiness] it is absent if it is unknown */
export const lacksPods = readiness => Boolean(readiness && readiness.ready < readiness.desired);

/** @param {Readiness} [readiness] */
export const readyText = readiness => (readiness ? `${readiness.ready} of ${readiness.desired} ready` : '');

/**
 * @param {Readiness} readiness
 * @returns {Child}
 */
function readinessSentence(readiness) {
  const text = `${readyText(readiness)}. `;
  if (!lacksPods(readiness)) return text;
  return h('b', { class: readiness.ready ? 'warm' : 'bad' }, text);
}

/**
 * @param {Autoscaler} autoscaler
 * @returns {Child}
 */
function autoscalerSentence({ name, minReplicas, maxReplicas, trouble }) {
  if (trouble) return h('span', { class: 'warm' }, `Its autoscaler ${name} ${trouble}. `);
  return `Its autoscaler ${name} allows ${minReplicas} to ${maxReplicas} pods. `;
}

/**
 * @param {{readiness?: Readiness, autoscalers?: Autoscaler[]}} workload
 * @returns {Child} sentences on what is known of both
 */
export function healthOf({ readiness, autoscalers = [] }) {
  return [readiness ? readinessSentence(readiness) : '', autoscalers.map(autoscalerSentence)];
}
