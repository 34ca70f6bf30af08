// @ts-check
// The result of a query, as a chart and a table.
import { Chart } from './chart.js';
import { h } from './dom.js';
import { mean, readSteps } from './history.js';
import { Table } from './table.js';
import { count, duration, moment, plain, withUnit } from './units.js';

/**
 * @typedef {{first: number, last: number, step: number, size: number}} Steps
 * @typedef {{name: string, label: string, samples: Sample[], known: number[], color?: string}} Row
 * @typedef {import('./table.js').Column<Row>} Column
 */

/** These limit the series that are drawn, and drawn in colour. */
const drawn = 50;
const colored = 6;

/** The number of a series' samples that an instant query lists. */
const listed = 20;

/** @param {string} text */
const parse = text => Number(text.replace('Inf', 'Infinity'));

/**
 * @param {number} value
 * @returns {string} all digits before the point, and at least four in all
 */
function exact(value) {
  const size = Math.abs(value);
  if (size >= 1e18 || (value && size < 1e-6)) return value.toExponential(3);
  return value.toLocaleString('en', size >= 1000 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 4 });
}

/**
 * @param {Labels} labels
 * @param {(name: string) => boolean} keep
 * @returns {string} a selector for some of the labels
 */
function selectorOf(labels, keep) {
  const { __name__: metric = '', ...others } = Object.fromEntries(
    Object.entries(labels).filter(([name]) => keep(name)),
  );
  const inner = Object.entries(others).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return metric && !inner.length ? metric : `${metric}{${inner.join(', ')}}`;
}

/**
 * @param {Series[]} series
 * @returns {{rows: Row[], common: string}} a row for each, named by the labels in which it differs from others, and a
 *   selector for the labels that all share
 */
function rowsOf(series) {
  const first = series[0]?.metric ?? {};
  const shared = Object.keys(first).filter(
    name => series.length > 1 && series.every(({ metric }) => metric[name] === first[name]),
  );
  /** @param {string} name */
  const differs = name => !shared.includes(name);
  const rows = series.map(({ metric, values }) => {
    const own = Object.keys(metric)
      .filter(differs)
      .map(name => metric[name]);
    const known = values.map(([, text]) => parse(text)).filter(value => !Number.isNaN(value));
    return {
      name: selectorOf(metric, differs),
      label: [...new Set(own)].join(', ') || 'value',
      samples: values,
      known,
    };
  });
  return { rows, common: shared.length ? selectorOf(first, name => !differs(name)) : '' };
}

/** @type {Column} */
const nameColumn = {
  key: 'name',
  title: 'Series',
  value: row => row.name,
  cell: row => {
    const swatch = h('i');
    if (row.color) swatch.style.background = `var(--${row.color})`;
    return [swatch, h('code', {}, row.name)];
  },
};

export class QueryResult {
  /** @type {Unit} */
  unit = plain;
  /** @type {Table<Row>} */
  table = new Table({ title: 'Series', some: 20 });

  /** @param {Page} page */
  constructor(page) {
    this.chart = new Chart(page, 'Result', top => this.unit(top));
    this.element = h('div', { class: 'result', hidden: true }, this.chart.element, this.table.element);
  }

  /**
   * Shows the result of a range query.
   * @param {Series[]} series
   * @param {Steps} steps
   * @param {boolean} isTruncated
   */
  showRange(series, steps, isTruncated) {
    const { rows, common } = rowsOf(series);
    /** @param {Row} row */
    const size = row => Math.max(0, ...row.known.filter(Number.isFinite).map(Math.abs));
    const largest = rows.toSorted((a, b) => size(b) - size(a)).slice(0, drawn);
    for (const [i, row] of largest.slice(0, colored).entries()) row.color = `line${i + 1}`;
    /** @param {Row} row */
    const line = ({ color, label, samples }) => ({
      color: color ?? 'border',
      label: color && label,
      values: readSteps(samples, steps),
    });
    this.element.hidden = false;
    this.chart.element.hidden = false;
    this.chart.show({
      title: rows.length > drawn ? `The largest ${drawn} of ${count(rows.length, 'series', 'series')}` : 'Result',
      history: steps,
      emptyText: rows.length ? 'No value is a finite number' : 'No series matches in this time range',
      lines: [...largest.slice(colored), ...largest.slice(0, colored)].map(line),
    });
    /** @param {(known: number[]) => number} of */
    const statistic = of => (/** @type {Row} */ row) => (row.known.length ? of(row.known) : undefined);
    const columns = [
      this.lastColumn(steps.last),
      {
        ...this.column(
          'lowest',
          'Lowest',
          statistic(known => Math.min(...known)),
        ),
        class: 'minor',
      },
      { ...this.column('mean', 'Mean', statistic(mean)), class: 'minor' },
      this.column(
        'peak',
        'Peak',
        statistic(known => Math.max(...known)),
      ),
    ];
    this.showTable(rows, columns, common, isTruncated, `The query is evaluated every ${duration(steps.step)}.`);
  }

  /**
   * Shows the result of an instant query.
   * @param {Series[]} series
   * @param {number} time
   * @param {boolean} isTruncated
   * @param {boolean} isMatrix whether the series have the samples of a range
   */
  showInstant(series, time, isTruncated, isMatrix) {
    const { rows, common } = rowsOf(series);
    /** @param {Row} row */
    const cell = ({ samples }) => [
      samples.length > listed && h('small', { class: 'below' }, `the last ${listed} of ${samples.length}`),
      samples
        .slice(-listed)
        .map(([at, text]) => h('div', {}, this.cell(parse(text)), h('small', {}, moment(at, true)))),
    ];
    const samples = {
      key: 'samples',
      title: 'Samples',
      number: true,
      value: (/** @type {Row} */ row) => row.known.at(-1),
      cell,
    };
    this.element.hidden = false;
    this.chart.element.hidden = true;
    this.showTable(rows, [isMatrix ? samples : this.lastColumn(time)], common, isTruncated, '');
  }

  /**
   * @param {Row[]} rows
   * @param {Column[]} columns
   * @param {string} common
   * @param {boolean} isTruncated
   * @param {string} note
   */
  showTable(rows, columns, common, isTruncated, note) {
    this.table.show(rows, {
      title: (isTruncated ? 'The first ' : '') + count(rows.length, 'series', 'series'),
      note: rows.length > 0 && [common && ['All series match ', h('code', {}, common), '. '], note],
      columns: [nameColumn, ...columns],
    });
  }

  /** @param {number} time */
  lastColumn(time) {
    return this.column('last', `At ${moment(time, time % 60 > 0)}`, ({ samples }) => {
      const [at, text = ''] = samples.at(-1) ?? [];
      return at === time ? parse(text) : undefined;
    });
  }

  /**
   * @param {string} key
   * @param {string} title
   * @param {(row: Row) => number | undefined} value
   * @returns {Column}
   */
  column(key, title, value) {
    return { key, title, number: true, value, cell: row => this.cell(value(row)) };
  }

  /** @param {number | undefined} value */
  cell(value) {
    if (value === undefined) return '–';
    if (this.unit === plain || !Number.isFinite(value)) return exact(value);
    return h('span', { title: exact(value) }, withUnit(this.unit, value));
  }
}
