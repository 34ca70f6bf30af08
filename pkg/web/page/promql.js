// @ts-check
// Parts of PromQL queries, and the labels that name objects.
import { inPageZone } from './units.js';

/**
 * @param {string} label
 * @param {string} value
 */
export const equals = (label, value) => `${label}=${JSON.stringify(value)}`;

/**
 * @param {string} text
 * @returns {string} a regular expression that matches only the text
 */
export const literal = text => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&');

/**
 * @param {string} label
 * @param {string[]} values
 */
export const oneOf = (label, values) => `${label}=~${JSON.stringify([...new Set(values)].map(literal).join('|'))}`;

/** @param {Labels} labels */
export const matchers = labels =>
  Object.entries(labels)
    .map(([label, value]) => equals(label, value))
    .join(', ');

/** @param {string} warning */
export const plainWarning = warning => inPageZone(warning.replace(/^PromQL (warning|info): /, ''));

/** The label of each kind, as in kube-state-metrics. The most specific come first. */
const kindLabels = new Map([
  ['PersistentVolumeClaim', 'persistentvolumeclaim'],
  ['Pod', 'pod'],
  ['Deployment', 'deployment'],
  ['StatefulSet', 'statefulset'],
  ['DaemonSet', 'daemonset'],
  ['CronJob', 'cronjob'],
  ['Job', 'job_name'],
  ['HorizontalPodAutoscaler', 'horizontalpodautoscaler'],
  ['ResourceQuota', 'resourcequota'],
  ['Node', 'node'],
]);

/**
 * @param {ObjectRef} object
 * @returns {Labels} the labels that its series have
 */
export function labelsOf({ kind = '', namespace, name }) {
  const label = kindLabels.get(kind);
  return { ...(namespace && { namespace }), ...(label && name && { [label]: name }) };
}

/**
 * @param {Labels} labels
 * @returns {ObjectRef} the object that they name. If they name none, it has only their namespace.
 */
export function objectOf(labels) {
  const { namespace } = labels;
  const found = [...kindLabels].find(([kind, label]) => labels[label] && (kind === 'Node') === !namespace);
  return found ? { kind: found[0], namespace, name: labels[found[1]] } : { namespace };
}
