// @ts-check
// The words for whether the requests fit some nodes. The API judges that.
import { h } from '../dom.js';
import { metrics } from '../ranking.js';
import { brief, count, percent, withUnit } from '../units.js';

/** @typedef {import('./capacitycharts.js').Group} Group */
/** @typedef {NonNullable<Group['fit']>} Fit */

/** @type {Record<string, string>} the worst first */
export const verdicts = {
  pending: 'Pods lack a node',
  tight: 'No node to spare',
  unknown: 'Unknown',
  fits: 'Fits',
  empty: 'No nodes',
};

/** @param {Fit} fit */
export const verdictText = ({ verdict }) =>
  h('b', { class: 'verdict', 'data-verdict': verdict }, verdicts[verdict] ?? verdict);

/**
 * @param {NonNullable<Fit['mostCpu']>} pod
 * @returns {string} its requests, rounded down so that a pod with them fits
 */
export function podSize({ cpu, memory }) {
  const mebibytes = Math.floor(memory / 2 ** 20);
  const cores = cpu < 1000 ? `${cpu}m` : `${Math.floor(cpu / 10) / 100} cores`;
  return `${cores}, ${mebibytes < 1024 ? `${mebibytes} MiB` : `${Math.floor(mebibytes / 102.4) / 10} GiB`}`;
}

/**
 * @param {Group[Metric]} resource
 * @returns {number} the requested share of the allocatable, or NaN
 */
export const requestedShare = ({ requested = NaN, allocatable = NaN }) => requested / allocatable;

/**
 * @param {Group} group
 * @param {Metric} metric
 * @returns {string} such as "2.50 cores of 3.92 cores (64%)"
 */
export function requestedText(group, metric) {
  const { requested, allocatable } = group[metric];
  const { unit } = metrics[metric];
  const share = withUnit(percent, requestedShare(group[metric]));
  return `${brief(unit, requested)} of ${brief(unit, allocatable)} (${share})`;
}

/**
 * @param {Page} page
 * @param {Fit} fit
 * @returns {Child}
 */
function largestPods(page, { verdict, mostCpu, mostMemory }) {
  if (!mostCpu || !mostMemory) return verdict === 'unknown' ? 'unknown' : 'no node has room';
  /** @param {typeof mostCpu} pod */
  const describe = pod => [podSize(pod), ' on ', h('a', { href: page.link('node', pod.node) }, pod.node)];
  return mostCpu.node === mostMemory.node ? describe(mostCpu) : [describe(mostCpu), '; or ', describe(mostMemory)];
}

/**
 * @param {Page} page
 * @param {Group} group
 * @param {Fit} fit
 * @returns {HTMLElement} the group's figures at the end of the time range
 */
export function facts(page, group, fit) {
  const { nodes, schedulable, pods } = group;
  const closed = nodes > schedulable ? `, of which ${nodes - schedulable} cordoned or not ready` : '';
  /** @type {[string, Child][]} */
  const rows = [
    ['Nodes', `${nodes.toLocaleString('en')}${closed}, with ${count(pods, 'pod')}`],
    ['CPU requested', requestedText(group, 'cpu')],
    ['Memory requested', requestedText(group, 'memory')],
    ['Largest pod that fits', largestPods(page, fit)],
    ['Trend', group.trend],
  ];
  return h(
    'dl',
    { class: 'facts', hidden: !nodes },
    rows.map(([term, value]) => [h('dt', {}, term), h('dd', {}, value)]),
  );
}
