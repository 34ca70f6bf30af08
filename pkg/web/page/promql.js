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

/** The kinds in a namespace that alerts and problems may name, and that are not always a workload. */
const otherKinds = [
  'Pod',
  'ReplicaSet',
  'Job',
  'PersistentVolumeClaim',
  'HorizontalPodAutoscaler',
  'PodDisruptionBudget',
  'ResourceQuota',
  'ServiceMonitor',
  'PodMonitor',
  'Probe',
  'ScrapeConfig',
  'PrometheusRule',
];

/** @param {ObjectRef} object that of an alert or a problem. A workload may have any kind, such as Rollout. */
export const isWorkload = ({ kind, namespace }) => Boolean(kind && namespace && !otherKinds.includes(kind));

/**
 * @param {ObjectRef} object
 * @param {string[]} [workloadLabels] the labels for the kind and the name of a workload, if the series have such labels
 * @returns {Labels} the labels that its series have
 */
export function labelsOf({ kind = '', namespace, name }, workloadLabels) {
  const label = kindLabels.get(kind);
  // Only Rollcall's own series name a custom workload.
  const ownLabels = workloadLabels ?? (label ? undefined : ['workload_kind', 'workload']);
  if (ownLabels && namespace && name && isWorkload({ kind, namespace })) {
    const [kindLabel, nameLabel] = ownLabels;
    return { namespace, [kindLabel]: kind, [nameLabel]: name };
  }
  return { ...(namespace && { namespace }), ...(label && name && { [label]: name }) };
}

/**
 * @param {Labels} labels
 * @returns {ObjectRef} the object that they name. If they name none, it has only their namespace.
 */
export function objectOf(labels) {
  const { namespace, workload_kind: workloadKind = '', workload } = labels;
  const hasWorkload = namespace && workload && workloadKind !== workloadKind.toLowerCase();
  const hasPart = labels.pod || labels.persistentvolumeclaim;
  if (hasWorkload && !hasPart) return { kind: workloadKind, namespace, name: workload };
  const found = [...kindLabels].find(([kind, label]) => labels[label] && (kind === 'Node') === !namespace);
  return found ? { kind: found[0], namespace, name: labels[found[1]] } : { namespace };
}
