// @ts-check
// The current state of all workloads, or of those of a namespace, worst first.
import { now } from '../api.js';
import { fileName, saveCSV } from '../csv.js';
import { h, replace } from '../dom.js';
import { hasFailed, notChecked } from '../problems.js';
import { Table } from '../table.js';
import { trafficWarnings } from '../traffic.js';
import { count, moment } from '../units.js';
import { healthColumns, healthCSV } from './healthcolumns.js';
import { workloadTabs } from './workloadtabs.js';

/** @typedef {Schemas['Healths']} Response */

/** The most workloads of a response. The requests of each may take a query, so the table loads only those that it shows. */
const maxRows = 300;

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
    filtered: () => this.reload(typingPause),
    ordered: () => this.reload(0),
    extended: () => this.reload(0),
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

  /** @returns {number} the rows that the table needs. The server has only its own order, so another needs all. */
  get limit() {
    return this.table.sort ? maxRows : Math.min(this.table.some, maxRows);
  }

  /**
   * Queries the workloads that the table should show, unless it has all workloads.
   * @param {number} delay in milliseconds
   */
  reload(delay) {
    clearTimeout(this.timer);
    if (!this.all || this.all.total === this.all.health.length) return;
    const load = () =>
      this.load({ timeout: '20s' }).catch(() => {
        this.due = 0; // The next refresh shows the failure.
      });
    this.timer = setTimeout(load, delay);
  }

  /** @param {{cached?: boolean, timeout?: string}} parameters */
  async load(parameters) {
    const { limit } = this;
    const { filter } = this.table;
    const isCut = Boolean(this.all && this.all.total > this.all.health.length);
    // Beside a filter, the unfiltered response supplies only the counts.
    const counted = filter && isCut ? { cached: true } : parameters;
    /** @type {Response} */
    const all = await this.page.get(this.path, { limit, ...counted });
    const needsSearch = filter && all.total > all.health.length;
    /** @type {Response} */
    const found = needsSearch ? await this.page.get(this.path, { limit, q: filter, ...parameters }) : all;
    if (isCut && (filter !== this.table.filter || limit !== this.limit)) return; // A later call has the new rows.
    this.all = all;
    this.due = now() + all.coverage.expected / nodesPerSecond;
    this.report('workloads', found.coverage);
    this.draw(all, found, Boolean(parameters.cached));
  }

  /** @param {Response} shown The response in the table. The file has the further rows too. */
  async save(shown) {
    const { table } = this;
    const hasAll = shown.health.length >= Math.min(shown.total, maxRows);
    const parameters = { limit: maxRows, timeout: '20s', ...(table.filter && { q: table.filter }) };
    /** @type {Response} */
    const { health, total, coverage } = hasAll ? shown : await this.page.get(this.path, parameters);
    const name = fileName(healthCSV.name, { listed: health.length, total, complete: coverage.complete });
    saveCSV({ ...healthCSV, name }, table.sorted(table.matching(health)));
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
      health.length < total && 'The others were searched for failing requests, but their figures were not read.',
      'Requests, errors and latency cover the last 5 minutes. Restarts are those of the current pods.',
      rolloutsSince ? `Rollouts are known since ${moment(rolloutsSince)}.` : 'Rollouts are unknown.',
    ];
    this.table.show(health, {
      csv: () => this.save(found),
      unloaded: total - health.length,
      maxRows,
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
