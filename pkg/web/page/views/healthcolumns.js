// @ts-check
// The columns of the table of workloads' health.
import { now } from '../api.js';
import { h } from '../dom.js';
import { errorRatio, latency, measuredAt, perSecond, unbroken } from '../figures.js';
import { autoscalerState, lacksPods, lastSuccessText, nextRunText, readyTone, runningVersion } from '../health.js';
import { problemLabel } from '../problems.js';
import { moment } from '../units.js';

/** @typedef {import('../table.js').Column<WorkloadHealth>} Column */

/** The share of failed requests from which they are marked, and the seconds for which a restart is. The API sorts by both. */
const notableErrors = 0.01;
const recentRestart = 3600;

/**
 * @param {Page} page
 * @param {WorkloadHealth[]} rows in the order of the API
 * @param {{isOfNamespace: boolean, isReading: boolean}} view isReading is set while unread requests are being queried
 * @returns {Column[]}
 */
export function healthColumns(page, rows, { isOfNamespace, isReading }) {
  const ranks = new Map(rows.map((row, i) => [row, i]));
  /** @type {Column[]} */
  const columns = [
    {
      key: 'name',
      title: 'Workload',
      value: ({ namespace, name }) => `${name}/${namespace}`,
      cell: row => nameCell(page, row, isOfNamespace),
    },
    { key: 'problem', title: 'Problem', class: 'problem', value: row => ranks.get(row), cell: problemCell },
    {
      key: 'ready',
      title: 'Ready',
      number: true,
      value: ({ readiness }) => readiness && 1 - (readiness.desired ? readiness.ready / readiness.desired : 1),
      cell: readyCell,
    },
    ...trafficColumns(isReading),
    { key: 'restarts', title: 'Restarts', number: true, value: row => row.restarts, cell: restartsCell },
    { key: 'rollout', title: 'Last rollout', number: true, value: row => row.lastRollout, cell: rolloutCell },
    { key: 'autoscaler', title: 'Autoscaler', class: 'scaler', value: autoscalerText, cell: autoscalerCell },
  ];
  return columns;
}

/**
 * @param {boolean} isReading
 * @returns {Column[]}
 */
function trafficColumns(isReading) {
  /**
   * @param {(traffic: Traffic, row: WorkloadHealth) => Child} write
   * @returns {(row: WorkloadHealth) => Child}
   */
  const cellOf = write => row => {
    if (row.traffic) return write(row.traffic, row);
    if (!row.trafficUnread) return '–';
    if (row.trafficOutage) return h('span', { class: 'warm', title: row.trafficOutage }, 'unknown');
    return h('span', { class: 'soft' }, isReading ? '…' : 'unknown');
  };
  /** @type {(traffic: Traffic, row: WorkloadHealth) => Child} */
  const rate = (traffic, { trafficOutage }) => {
    const place = measuredAt(traffic);
    return [
      `${perSecond(traffic.perSecond)}/s`,
      trafficOutage && h('small', { class: 'below warm', title: trafficOutage }, 'partial'),
      place !== 'application' && h('small', { class: 'below bound' }, place),
    ];
  };
  /** @param {Traffic} traffic */
  const errors = traffic =>
    h('span', { class: (traffic.errorRatio ?? 0) >= notableErrors && 'warm' }, errorRatio(traffic));
  return [
    { key: 'rate', title: 'Requests', number: true, value: row => row.traffic?.perSecond, cell: cellOf(rate) },
    { key: 'errors', title: 'Errors', number: true, value: row => row.traffic?.errorRatio, cell: cellOf(errors) },
    {
      key: 'latency',
      title: 'p95',
      number: true,
      value: ({ traffic }) => traffic?.p95 ?? traffic?.mean,
      cell: cellOf(latency),
    },
  ];
}

/**
 * @param {Page} page
 * @param {WorkloadHealth} row
 * @param {boolean} isOfNamespace
 * @returns {Child}
 */
function nameCell(page, { namespace, kind, name }, isOfNamespace) {
  const href = kind === 'Pod' ? page.link('pod', namespace, name) : page.link('workload', namespace, kind, name);
  const within = !isOfNamespace && [' in ', h('a', { href: page.link('health', namespace) }, namespace)];
  return [h('a', { href }, name), h('small', { class: 'below' }, kind, within)];
}

/**
 * @param {WorkloadHealth} row
 * @returns {Child} the worst problem, and the types of the others
 */
function problemCell({ problems = [] }) {
  if (!problems.length) return '';
  const [worst, ...others] = problems;
  /** @param {Problem} problem */
  const nameOf = ({ type, alerts }) => (type === 'alert' && alerts ? alerts[0] : problemLabel(type));
  const severity = h('span', { class: 'unseen' }, `, ${worst.severity}`);
  const further = others.length > 0 && h('small', {}, ` and ${[...new Set(others.map(nameOf))].join(', ')}`);
  return h(
    'div',
    { class: worst.severity },
    h('span', { class: 'type' }, nameOf(worst), severity),
    further,
    h('span', { class: 'message', title: worst.detail }, unbroken(worst.detail)),
  );
}

/**
 * @param {WorkloadHealth} row
 * @returns {Child} the ready pods or, for a CronJob, its runs
 */
function readyCell({ readiness, schedule }) {
  if (schedule) {
    return h(
      'span',
      { class: 'runs' },
      lastSuccessText(schedule),
      h('small', { class: 'below' }, nextRunText(schedule)),
    );
  }
  if (!readiness) return '–';
  const { ready, desired, desiredUnknown } = readiness;
  const tone = readyTone(readiness);
  if (!desiredUnknown) return h('span', { class: tone }, `${ready} of ${desired}`);
  return [
    h('span', { class: tone }, `${ready} ready`),
    lacksPods(readiness) && h('small', { class: 'below' }, `${desired - ready} not ready`),
  ];
}

/** @param {WorkloadHealth} row */
function restartsCell({ restarts, lastRestart = 0 }) {
  if (restarts === undefined) return h('span', { class: 'soft' }, 'unknown');
  return [
    h('span', { class: lastRestart > now() - recentRestart && 'warm' }, restarts.toLocaleString('en')),
    lastRestart > 0 && h('small', { class: 'below' }, moment(lastRestart)),
  ];
}

/** @param {WorkloadHealth} row */
function rolloutCell(row) {
  const version = runningVersion(row);
  return [
    row.lastRollout ? moment(row.lastRollout) : '–',
    version && h('small', { class: 'below bound', title: version.title }, version.text),
  ];
}

/** @param {WorkloadHealth} row */
const autoscalerText = ({ autoscalers }) => autoscalers?.map(autoscalerState).join(', ');

/** @param {WorkloadHealth} row */
function autoscalerCell(row) {
  const hasTrouble = row.autoscalers?.some(({ trouble }) => trouble);
  return h('span', { class: hasTrouble && 'warm' }, autoscalerText(row) ?? '–');
}

/** @type {import('../csv.js').Format<WorkloadHealth>} as in kubectl rollcall health */
export const healthCSV = {
  name: 'health',
  columns: {
    namespace: row => row.namespace,
    kind: row => row.kind,
    name: row => row.name,
    severity: row => row.problems?.[0].severity,
    problems: row => row.problems?.map(({ type }) => type).join(' '),
    ready: row => row.readiness?.ready,
    desired: row => row.readiness?.desired,
    requestsPerSecond: row => row.traffic?.perSecond,
    errorRatio: row => row.traffic?.errorRatio,
    latencyP95: row => row.traffic?.p95,
    latencyP95Bound: row => row.traffic?.p95Bound,
    requestsUnread: row => Boolean(row.trafficUnread),
    restarts: row => row.restarts,
    lastRestart: row => row.lastRestart,
    lastRollout: row => row.lastRollout,
    images: row => row.images?.join(' '),
    autoscaler: row => row.autoscalers?.[0].name,
    autoscalerDesired: row => row.autoscalers?.[0].desiredReplicas,
    autoscalerMin: row => row.autoscalers?.[0].minReplicas,
    autoscalerMax: row => row.autoscalers?.[0].maxReplicas,
    autoscalerTrouble: row => row.autoscalers?.[0].trouble,
    desiredUnknown: row => Boolean(row.readiness?.desiredUnknown),
    runningImage: row => row.version?.image,
    nextImage: row => row.version?.update?.image,
    updatedPods: row => row.version?.update?.updated,
    suspended: row => row.schedule && Boolean(row.schedule.suspended),
    lastSuccess: row => row.schedule?.lastSuccess,
    nextRun: row => row.schedule?.nextRun,
  },
};
