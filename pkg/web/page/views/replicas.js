// @ts-check
// The chart of a workload's pods beside those that its autoscaler wanted, and why it wants that many.
import { h, replace } from '../dom.js';
import { equals } from '../promql.js';
import { QueryChart } from '../querychart.js';

/** @typedef {import('../health.js').Autoscaler} Autoscaler */

/** The metrics of the kinds whose controller reports its pods. Each has the kind in lower case as a label. */
const metricsByKind = new Map([
  ['Deployment', { ready: 'kube_deployment_status_replicas_ready', desired: 'kube_deployment_spec_replicas' }],
  ['StatefulSet', { ready: 'kube_statefulset_status_replicas_ready', desired: 'kube_statefulset_replicas' }],
  [
    'DaemonSet',
    { ready: 'kube_daemonset_status_number_ready', desired: 'kube_daemonset_status_desired_number_scheduled' },
  ],
]);

/** The lines often coincide, so the widest is drawn first. */
const styles = new Map([
  ['desired', { color: 'rest', width: 6 }],
  ['existing', { color: 'rest', width: 6 }],
  ['ready', { color: 'line3', isCompared: true }],
  ['autoscaler wanted', { color: 'line4', isDotted: true, width: 3 }],
  ['autoscaler maximum', { color: 'soft', isDotted: true }],
]);

/** @type {Unit} */
const wholeNumbers = () => ({ name: '', size: 1, write: value => (Number.isFinite(value) ? value.toFixed(0) : '–') });
wholeNumbers.least = 2; // Below that, the axis would have fractions.

export class Replicas {
  explanation = h('div', { id: 'autoscaler' });

  /**
   * @param {Page} page
   * @param {{namespace: string, kind: string, name: string}} workload
   */
  constructor(page, workload) {
    this.workload = workload;
    this.chart = new QueryChart(page, 'Pods, as the controller reports them', wholeNumbers);
    this.element = h('section', { id: 'replicas', class: 'pair', hidden: true }, this.chart.element, this.explanation);
  }

  /** @param {Autoscaler[]} [autoscalers] the current ones */
  async update(autoscalers = []) {
    const lines = { ...this.controllerLines(), ...(autoscalers.length > 0 && this.autoscalerLines(autoscalers[0])) };
    const terms = Object.entries(lines).map(([line, query]) => `label_replace(${query}, "line", "${line}", "", "")`);
    this.element.hidden = !terms.length;
    this.explanation.hidden = !autoscalers.length;
    replace(this.explanation, autoscalers.map(explain));
    if (terms.length) await this.chart.update({ query: terms.join(' or '), styles });
  }

  /** @returns {Record<string, string>} the query of each line */
  controllerLines() {
    const { namespace, kind, name } = this.workload;
    const selector = `{${equals('namespace', namespace)}, ${equals(kind.toLowerCase(), name)}}`;
    const metrics = Object.entries(metricsByKind.get(kind) ?? {});
    return Object.fromEntries(metrics.map(([line, metric]) => [line, `max(${metric}${selector})`]));
  }

  /**
   * @param {Autoscaler} autoscaler
   * @returns {Record<string, string>} the query of each line
   */
  autoscalerLines({ name }) {
    const own = `${equals('namespace', this.workload.namespace)}, ${equals('horizontalpodautoscaler', name)}`;
    /** @param {string} metric */
    const of = metric => `max(kube_horizontalpodautoscaler_${metric}{${own}})`;
    // An inactive autoscaler keeps reporting its last number.
    const active = `kube_horizontalpodautoscaler_status_condition{${own}, condition="ScalingActive", status="true"} == 1`;
    return {
      ...(!metricsByKind.has(this.workload.kind) && { existing: of('status_current_replicas') }),
      'autoscaler wanted': `${of('status_desired_replicas')} and on () ${active}`,
      'autoscaler maximum': of('spec_max_replicas'),
    };
  }
}

/**
 * @param {Autoscaler} autoscaler
 * @returns {Child}
 */
function explain({ name, minReplicas, maxReplicas, desiredReplicas, trouble, explanation }) {
  const wants = desiredReplicas === undefined ? '' : `, and now wants ${desiredReplicas}`;
  return [
    h('h2', {}, `Autoscaler ${name}`),
    h('p', {}, `It allows ${minReplicas} to ${maxReplicas} pods${wants}.`),
    trouble && h('p', { class: 'warm' }, `It ${trouble}.`),
    h('p', {}, explanation),
  ];
}
