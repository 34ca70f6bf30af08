// @ts-check
// The scraped series of each namespace, against the limits of the nodes.
import { full } from './api.js';
import { fileName } from './csv.js';
import { h } from './dom.js';
import { write } from './state.js';
import { bar, Table } from './table.js';
import { count } from './units.js';

/**
 * @typedef {{series: number, limit?: number, node?: string}} Usage
 * @typedef {object} Namespace An element of namespaces in /api/v1/targets.
 * @property {string} namespace
 * @property {number} series
 * @property {number} [uncounted]
 * @property {number} [overLimit]
 * @property {Usage} onNode
 * @property {Usage} [fullestNode]
 */

/** @param {number} number */
const formatted = number => number.toLocaleString('en');

/** @param {Usage | undefined} usage */
const shareOf = usage => (usage?.limit ? usage.series / usage.limit : NaN);

/** @param {Usage | undefined} usage */
function usageCell(usage) {
  if (!usage || (!usage.series && !usage.limit)) return '–';
  const { series, limit, node } = usage;
  const isFull = shareOf(usage) >= full;
  return [
    h('span', { class: isFull && 'warm' }, formatted(series), limit ? ` of ${formatted(limit)}` : ', limit unknown'),
    bar(shareOf(usage), isFull),
    node && h('small', { class: 'below' }, node),
  ];
}

/**
 * @param {'onNode' | 'fullestNode'} key
 * @param {string} title
 * @returns {import('./table.js').Column<Namespace>}
 */
const usageColumn = (key, title) => ({
  key,
  title,
  number: true,
  value: row => shareOf(row[key]),
  cell: row => usageCell(row[key]),
});

/** @type {import('./records.js').Columns<Namespace>} */
const csvColumns = {
  namespace: row => row.namespace,
  series: row => row.series,
  targetsUncounted: row => row.uncounted ?? 0,
  targetsOverLimit: row => row.overLimit ?? 0,
  mostOnNode: row => row.onNode.series,
  limitOnNode: row => row.onNode.limit,
  fullestNode: row => row.fullestNode?.node,
  fullestNodeSeries: row => row.fullestNode?.series,
  fullestNodeLimit: row => row.fullestNode?.limit,
};

export class SeriesUsage {
  /** @type {Table<Namespace>} */
  table = new Table({ title: 'Series by namespace', sort: 'series', option: 'namespaces' });
  element = h('div', { id: 'usage', hidden: true }, this.table.element);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
  }

  /**
   * @param {Namespace[]} rows
   * @param {boolean} isPartial whether the response omits targets
   */
  show(rows, isPartial) {
    const seesNodes = rows.some(row => row.fullestNode);
    /** @type {import('./table.js').Column<Namespace>[]} */
    const columns = [
      { key: 'namespace', title: 'Namespace', value: row => row.namespace, cell: row => this.name(row) },
      {
        key: 'series',
        title: 'Series',
        number: true,
        value: row => (row.overLimit ? Number.MAX_SAFE_INTEGER : row.series),
        cell: row => formatted(row.series),
      },
      usageColumn('onNode', 'Most on one node'),
    ];
    if (seesNodes) columns.push(usageColumn('fullestNode', 'Its fullest node'));
    const note = [
      isPartial &&
        h(
          'span',
          { class: 'warm' },
          'Only the listed targets are counted. Select a namespace to count more of its own. ',
        ),
      'Limits apply to each node, and a scrape that exceeds one fails whole. ',
      seesNodes ? 'The last column includes other namespaces.' : 'Other namespaces may fill a node sooner.',
    ];
    this.element.hidden = !rows.length;
    const csv = { name: fileName('series-by-namespace', { complete: !isPartial }), columns: csvColumns };
    this.table.show(rows, { columns, note, csv });
  }

  /** @param {Namespace} row */
  name({ namespace, uncounted = 0, overLimit = 0 }) {
    const href = write({ ...this.page.state, options: { namespace } });
    return [
      namespace ? h('a', { href }, namespace) : 'No namespace',
      overLimit > 0 &&
        h('small', { class: 'below bad' }, `${count(overLimit, 'target exceeds', 'targets exceed')} a limit`),
      uncounted > 0 &&
        h('small', { class: 'below' }, `without ${count(uncounted, 'target that is', 'targets that are')} not up`),
    ];
  }
}
