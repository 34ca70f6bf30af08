// @ts-check
// The command that silences an alert, and what it covers. The rules are those of aggregator/silence.
import { kubectl } from './commands.js';
import { h } from './dom.js';
import { isWorkload } from './promql.js';

/** The silence of such an object also covers its pods. */
const withPods = ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'CronJob', 'Job', 'Node'];

/** @param {ObjectRef} object */
function scopeOf({ kind, namespace, name }) {
  if (!kind) return namespace ? `in the namespace ${namespace}` : 'in the whole cluster';
  if (kind === 'Pod') return `of the pod ${name} and all its containers`;
  return `of the ${kind} ${name}${withPods.includes(kind) ? ' and its pods' : ''}`;
}

/**
 * Returns the object that should get the silence of an alert.
 * @param {Labels} labels
 * @param {ObjectRef} subject
 * @returns {ObjectRef}
 */
function holderOf(labels, subject) {
  const { namespace } = subject;
  // The workload of a failing autoscaler may not exist.
  if (labels.alertname === 'AutoscalerFailing' && labels.horizontalpodautoscaler) {
    return { kind: 'HorizontalPodAutoscaler', namespace, name: labels.horizontalpodautoscaler };
  }
  // Aggregators read no annotations of a custom workload.
  const isCustom = isWorkload(subject) && !withPods.includes(subject.kind ?? '');
  return isCustom ? { namespace } : subject;
}

/**
 * @param {{labels: Labels, object?: ObjectRef}} alert
 * @returns {Child}
 */
export function silenceCommand({ labels, object: subject = {} }) {
  const object = holderOf(labels, subject);
  const { kind, namespace, name } = object;
  let target = ['--all-namespaces'];
  if (kind) target = [`${kind.toLowerCase()}/${name}`, ...(namespace ? ['-n', namespace] : [])];
  else if (namespace) target = [`namespace/${namespace}`];
  const flags = [`--alert=${labels.alertname}`, '--for=2h', '--reason', 'under investigation'];
  const others = !kind && labels.job ? `not only that of the job ${labels.job}` : 'whatever its other labels';
  return [
    h('span', { class: 'message' }, 'To silence it:'),
    kubectl('rollcall', 'silence', 'set', ...target, ...flags),
    h('span', { class: 'message' }, `This silences every ${labels.alertname} ${scopeOf(object)}, ${others}.`),
  ];
}
