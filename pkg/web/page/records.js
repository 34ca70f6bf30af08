// @ts-check
// The columns of the plugin's -o csv, for the rows of the page. Times are in Unix seconds.

/**
 * @template Row
 * @typedef {import('./csv.js').Format<Row>['columns']} Columns
 */

/** @param {string} [time] in RFC 3339 */
const unix = time => (time ? Math.floor(Date.parse(time) / 1000) : undefined);

/** @param {Labels} labels */
function labelText(labels) {
  /** @param {string} name */
  const pair = name => `${/^[a-z_]\w*$/i.test(name) ? name : JSON.stringify(name)}=${JSON.stringify(labels[name])}`;
  return `{${Object.keys(labels).sort().map(pair).join(', ')}}`;
}

/**
 * @typedef {object} Ranked An item of /api/v1/top, with the statistics that toRow of ranking.js adds.
 * @property {string} name
 * @property {string} [namespace]
 * @property {string} [kind]
 * @property {string} [container]
 * @property {string} [node]
 * @property {boolean} [gone]
 * @property {number} [last]
 * @property {number} [restarts]
 * @property {number} [oomKills]
 * @property {{cpu?: number, memory?: number}} [allocatable]
 * @property {import('./health.js').Readiness} [readiness]
 * @typedef {`${Metric}${'' | 'Mean' | 'P95' | 'Peak' | 'PeakAt' | 'PeakAtMost' | 'Change'}`} Statistic
 * @typedef {Ranked & Partial<Record<Statistic, number>>} RankedRow
 */

/**
 * @param {boolean} countsIncidents whether an item without restarts is known to have none
 * @returns {Columns<RankedRow>}
 */
export function usageColumns(countsIncidents) {
  /** @type {(statistic: Statistic) => (row: RankedRow) => number} */
  const whole = statistic => row => Math.round(row[statistic] ?? NaN);
  /** @type {(metric: Metric) => (row: RankedRow) => number} */
  const percent = metric => row => Math.round((100 * (row[metric] ?? NaN)) / (row.allocatable?.[metric] || NaN));
  const none = countsIncidents ? 0 : undefined;
  return {
    namespace: row => row.namespace,
    name: row => row.container ?? row.name,
    cpu: whole('cpu'),
    cpuMean: whole('cpuMean'),
    cpuP95: whole('cpuP95'),
    cpuHighest: whole('cpuPeak'),
    memory: whole('memory'),
    memoryMean: whole('memoryMean'),
    memoryP95: whole('memoryP95'),
    memoryHighest: whole('memoryPeak'),
    cpuChange: whole('cpuChange'),
    cpuHighestAt: row => row.cpuPeakAt,
    cpuPercent: percent('cpu'),
    memoryChange: whole('memoryChange'),
    memoryHighestAt: row => row.memoryPeakAt,
    memoryPercent: percent('memory'),
    kind: row => row.kind,
    pod: row => row.container && row.name,
    node: row => row.node,
    lastSeen: row => (row.gone ? row.last : undefined),
    restarts: row => row.restarts ?? none,
    oomKills: row => row.oomKills ?? none,
    cpuHighestAtMost: whole('cpuPeakAtMost'),
    memoryHighestAtMost: whole('memoryPeakAtMost'),
    readyPods: row => row.readiness?.ready,
    desiredPods: row => row.readiness?.desired,
  };
}

/** @type {Columns<Problem>} */
export const problemColumns = {
  severity: p => p.severity,
  type: p => p.type,
  namespace: p => p.namespace,
  kind: p => p.kind,
  name: p => p.name,
  container: p => p.container,
  node: p => p.node,
  since: p => p.since,
  count: p => p.count,
  reason: p => p.reason,
  detail: p => p.detail,
  message: p => p.message,
  alerts: p => p.alerts?.join(' '),
};

/** @type {Columns<Schemas['Events']['events'][number]>} */
export const eventColumns = {
  time: e => e.time,
  type: e => e.type,
  namespace: e => e.namespace,
  kind: e => e.kind,
  name: e => e.name,
  container: e => e.container,
  node: e => e.node,
  reason: e => e.reason,
  detail: e => e.detail,
  message: e => e.message,
  count: e => e.count ?? 1,
  omitted: e => e.omitted ?? 0,
};

/** @type {Columns<Schemas['Volume']>} */
export const volumeColumns = {
  namespace: v => v.namespace,
  node: v => v.node,
  name: v => v.name,
  capacity: v => v.capacity,
  available: v => v.available,
  used: v => v.used.toFixed(4),
  inodesUsed: v => (v.inodesUsed ?? 0).toFixed(4),
  growthPerHour: v => v.growth?.perHour.toFixed(0),
  fullAt: v => v.growth?.fullAt,
  inodesPerHour: v => v.inodeGrowth?.perHour.toFixed(0),
  inodesFullAt: v => v.inodeGrowth?.fullAt,
};

/** @type {Columns<{state?: string, labels: Labels, object?: ObjectRef}>} */
const alertIdentity = {
  state: a => a.state,
  severity: a => a.labels.severity,
  alert: a => a.labels.alertname,
  namespace: a => a.object?.namespace,
  kind: a => a.object?.kind,
  name: a => a.object?.name,
};

/** @type {Columns<import('./views/alerts.js').Alert>} */
export const alertColumns = {
  ...alertIdentity,
  since: a => unix(a.activeAt),
  value: a => a.value,
  labels: a => labelText(a.labels),
  detail: ({ annotations }) => annotations.description ?? annotations.message ?? annotations.summary,
  held: a => a.held,
  silenced: a => Boolean(a.silence),
  firedAt: a => a.firedAt && unix(a.firedAt),
};

/** @type {Columns<import('./alerthistory.js').ListedPeriod & {labels: Labels, object?: ObjectRef}>} */
export const alertPeriodColumns = {
  ...alertIdentity,
  from: p => unix(p.from),
  to: p => unix(p.to),
  labels: p => labelText(p.labels),
  silenced: p => Boolean(p.silenced),
};

/** @type {Columns<import('./views/alerts.js').Silence>} */
export const silenceColumns = {
  id: s => s.id,
  alert: s => s.alert,
  scope: s => s.scope,
  namespace: s => s.object.namespace,
  kind: s => s.object.kind,
  name: s => s.object.name,
  until: s => unix(s.until),
  reason: s => s.reason,
  error: s => s.error,
};

/** @param {Rule} rule */
function ruleState({ replacedBy, missing, health, state }) {
  if (replacedBy) return 'replaced';
  if (missing) return 'unavailable';
  if (health === 'err') return 'failing';
  if (!state) return 'recording';
  return health === 'unknown' ? health : state;
}

/** @type {Columns<Rule & {file: string, group: string}>} */
export const ruleColumns = {
  rule: r => r.name,
  state: ruleState,
  source: r => r.file,
  group: r => r.group,
  // A line that begins with a minus would get an apostrophe.
  query: r => r.query.replace(/\s/g, ' '),
  missing: r => r.missing?.join(' '),
  error: r => r.lastError,
  warning: r => r.warning,
};

/** @param {string[]} texts */
const sentences = texts =>
  texts
    .filter(Boolean)
    .map(text => text.replace(/\.?$/, '.'))
    .join(' ');

/** @param {import('./views/targets.js').Monitor} monitor */
function monitorNote({ reasons = [], notes = [], refused, targets }) {
  let heading = targets ? 'Not scraped' : 'No targets';
  if (refused) heading = 'Refused';
  const parts = [reasons.length && `${heading}: ${sentences(reasons)}`, notes.length && `Note: ${sentences(notes)}`];
  return parts.filter(Boolean).join(' ');
}

/** @param {import('./views/targets.js').Target} target */
function targetNote({ health, lastError, notes = [] }) {
  return health === 'unknown' && !lastError ? 'The first scrape is still to come.' : sentences([lastError, ...notes]);
}

/**
 * A monitor without targets has one row.
 * @type {Columns<{monitor: import('./views/targets.js').Monitor, target?: import('./views/targets.js').Target}>}
 */
export const targetColumns = {
  scrape_pool: ({ monitor }) => monitor.scrapePool,
  monitor_note: ({ monitor }) => monitorNote(monitor),
  namespace: ({ monitor, target }) =>
    target ? target.discoveredLabels.__meta_kubernetes_namespace : monitor.namespace,
  pod: ({ target }) => target?.discoveredLabels.__meta_kubernetes_pod_name,
  node: ({ target }) => target?.discoveredLabels.__meta_kubernetes_pod_node_name,
  url: ({ target }) => target?.scrapeUrl,
  state: ({ target }) => target?.health,
  series: ({ target }) => target?.series,
  scraped: ({ target }) => unix(target?.lastScrape),
  seconds: ({ target }) => target?.lastScrape && target.lastScrapeDuration,
  note: ({ target }) => target && targetNote(target),
};
