// @ts-check
// The requests, errors and latency of a namespace's workloads.
import { h, replace } from '../dom.js';
import { errorRatio, latency, measuredAt, perSecond } from '../figures.js';
import { Table } from '../table.js';
import { trafficWarnings } from '../traffic.js';
import { duration, moment } from '../units.js';

/** @typedef {Traffic & {workload: Workload}} Row */

/** Served is empty unless a workload reports requests. */
export class Served {
  /** @type {Table<Row>} */
  table = new Table({ title: 'Requests', sort: 'errors', option: 'served' });
  warnings = h('div');
  element = h('div', { id: 'served' }, this.table.element, this.warnings);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.table.element.hidden = true;
  }

  /** @param {Schemas['Workloads']} response */
  show(response) {
    const rows = response.workloads.flatMap(workload => (workload.traffic ? [{ ...workload.traffic, workload }] : []));
    replace(this.warnings, trafficWarnings(response.trafficWarnings));
    this.table.element.hidden = !rows.length;
    if (!rows.length) return;
    const [{ from, to }] = rows;
    const title = `Requests in the ${duration(to - from)} before ${moment(to)}`;
    this.table.show(rows, { title, columns: this.columns(rows) });
  }

  /**
   * @param {Row[]} rows
   * @returns {import('../table.js').Column<Row>[]}
   */
  columns(rows) {
    /** @param {Row} row */
    const link = ({ workload: { namespace, kind, name } }) =>
      h('a', { href: this.page.link('workload', namespace, kind, name) }, name);
    /** @param {Row} row */
    const rate = row => `${perSecond(row.perSecond)}/s`;
    const hasProxies = rows.some(row => measuredAt(row) !== 'application');
    const places = hasProxies ? [{ key: 'source', title: 'Measured at', value: measuredAt, cell: measuredAt }] : [];
    return [
      { key: 'name', title: 'Workload', value: row => row.workload.name, cell: link },
      { key: 'rate', title: 'Rate', number: true, value: row => row.perSecond, cell: rate },
      { key: 'errors', title: 'Errors', number: true, value: row => row.errorRatio, cell: errorRatio },
      { key: 'latency', title: 'Latency p95', number: true, value: row => row.p95 ?? row.mean, cell: latency },
      ...places,
    ];
  }
}
