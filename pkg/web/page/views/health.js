// @ts-check
// The current state of all workloads, or of those of a namespace, worst first.
import { now } from '../api.js';
import { fileName } from '../csv.js';
import { h, replace } from '../dom.js';
import { hasFailed, notChecked } from '../problems.js';
import { Table } from '../table.js';
import { trafficWarnings } from '../traffic.js';
import { count, moment } from '../units.js';
import { healthColumns, healthCSV } from './healthcolumns.js';
import { workloadTabs } from './workloadtabs.js';

/** @typedef {Schemas['Healths']} Response */

/** The workloads of one response. The requests of each may take a query. */
const limit = 300;

/** Paces the refreshes of a large cluster. */
const nodesPerSecond = 100;

/** The milliseconds before the server is queried for a filter. */
const typingPause = 400;

export class HealthView {
  /** The view shows the present, whatever the time range. */
  live = true;
  /** The earliest time of the next query, in Unix seconds. */
  due = 0;
  timer = 0;
  /** @type {Response | undefined} the last response without a filter */
  all;
  /** @type {Reporter} */
  report = () => {};
  verdict = h('p', { id: 'verdict' });
  warnings = h('div', { id: 'health-warnings' });
  notes = h('div');
  /** @type {Table<WorkloadHealth>} */
  table = new Table({
    title: 'Workloads',
    some: 50,
    text: ({ namespace, name }) => `${namespace}/${name}`,
    filtered: () => this.refilter(),
  });

  /**
   * @param {Page} page
   * @param {string} [namespace]
   */
  constructor(page, namespace) {
    this.page = page;
    this.namespace = namespace;
    this.path = namespace ? `health/${encodeURIComponent(namespace)}` : 'health';
    this.table.element.id = 'health';
    this.element = h(
      'div',
      {},
      workloadTabs(page, namespace),
      this.verdict,
      this.warnings,
      this.table.element,
      this.notes,
    );
  }

  /** @param {Reporter} report */
  async update(report) {
    this.report = report;
    if (now() < this.due) return;
    // The first response comes from memory. The second one has the requests of the workloads without errors too.
    if (!this.all) await this.load({ cached: true });
    await this.load({ timeout: '20s' });
  }

  /** Queries the workloads that match the filter, unless the table has all workloads. */
  refilter() {
    clearTimeout(this.timer);
    if (!this.all || this.all.total === this.all.health.length) return;
    const load = () =>
      this.load({ timeout: '20s' }).catch(() => {
        this.due = 0; // The next refresh shows the failure.
      });
    this.timer = setTimeout(load, typingPause);
  }

  /** @param {{cached?: boolean, timeout?: string}} parameters */
  async load(parameters) {
    const { filter } = this.table;
    const isCut = Boolean(this.all && this.all.total > this.all.health.length);
    // Beside a filter, the unfiltered response supplies only the counts.
    const counted = filter && isCut ? { cached: true } : parameters;
    /** @type {Response} */
    const all = await this.page.get(this.path, { limit, ...counted });
    const needsSearch = filter && all.total > all.health.length;
    /** @type {Response} */
    const found = needsSearch ? await this.page.get(this.path, { limit, q: filter, ...parameters }) : all;
    if (isCut && filter !== this.table.filter) return; // A later call has the new filter.
    this.all = all;
    this.due = now() + all.coverage.expected / nodesPerSecond;
    this.report('workloads', found.coverage);
    this.draw(all, found, Boolean(parameters.cached));
  }

  /**
   * @param {Response} all
   * @param {Response} found
   * @param {boolean} isFirst whether another response follows at once
   */
  draw(all, found, isFirst) {
    const { health, total, rolloutsSince, unchecked = [] } = found;
    const failures = (all.controlPlane ?? []).map(({ detail }) => h('b', { class: 'bad' }, `${detail} `));
    replace(this.verdict, failures, summary(all, this.namespace));
    const note = [
      health.length < total && `The table has the first ${health.length} of ${count(total, 'workload')}.`,
      'Requests, errors and latency cover the last 5 minutes. Restarts are those of the current pods.',
      rolloutsSince ? `Rollouts are known since ${moment(rolloutsSince)}.` : 'Rollouts are unknown.',
    ];
    const name = fileName(healthCSV.name, { listed: health.length, total, complete: found.coverage.complete });
    this.table.show(health, {
      csv: { ...healthCSV, name },
      title: `${count(all.total, 'workload')}, worst first`,
      columns: healthColumns(this.page, health, { isOfNamespace: Boolean(this.namespace), isReading: isFirst }),
      note: health.length > 0 && note.filter(Boolean).join(' '),
    });
    this.table.element.hidden = !all.total;
    replace(this.warnings, trafficWarnings(found.trafficWarnings));
    // Those warnings already describe the outages.
    const unread = isFirst ? 0 : health.filter(row => row.trafficUnread && !row.trafficOutage).length;
    replace(
      this.notes,
      unread > 0 && h('p', { class: 'warm' }, `The requests of ${count(unread, 'workload')} could not be read yet.`),
      unchecked.map(notChecked),
    );
  }
}

/**
 * @param {Response} response
 * @param {string} [namespace]
 * @returns {Child}
 */
function summary({ health, total, critical, warning, unready = 0, unchecked = [], controlPlane, coverage }, namespace) {
  const hasOutage = Boolean(controlPlane) || health.some(({ trafficOutage }) => trafficOutage);
  const isWhole = coverage.complete && !unchecked.some(hasFailed) && !hasOutage;
  if (!total) return namespace ? 'No workload is known in this namespace. Check its name.' : 'No workload is known.';
  const lacking = count(unready, 'workload lacks', 'workloads lack');
  if (critical + warning === 0 && unready > 0) {
    const rest = isWhole ? 'No other problem was found.' : 'No other problem was found in what could be checked.';
    return [h('span', { class: 'warm' }, `${lacking} ready pods. `), rest];
  }
  if (critical + warning === 0) {
    return isWhole ? 'No workload has a problem now.' : 'No problem was found in what could be checked.';
  }
  const others = count(warning, critical ? 'other has' : 'workload has', critical ? 'others have' : 'workloads have');
  return [
    critical > 0 &&
      h('b', { class: 'bad' }, `${count(critical, 'workload has', 'workloads have')} a critical problem. `),
    warning > 0 && h('span', { class: 'warm' }, `${others} a warning. `),
    unready > 0 && `${count(unready, 'more lacks', 'more lack')} ready pods. `,
    !isWhole && 'The check is incomplete, so there may be more.',
  ];
}
