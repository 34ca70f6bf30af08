// @ts-check
// The results of queries, as a chart for each unit and a table.
import { Chart, swatch } from './chart.js';
import { h } from './dom.js';
import { mean, readSteps } from './history.js';
import { saveSeries } from './querycsv.js';
import { colorLargest, parse, rowsOf } from './queryrows.js';
import { peakInterval } from './queryrun.js';
import { Table } from './table.js';
import { count, duration, moment, plain, withUnit } from './units.js';

/**
 * @typedef {{first: number, last: number, step: number, size: number}} Steps
 * @typedef {import('./queryrows.js').Row} Row
 * @typedef {import('./queryrun.js').QueryRun} QueryRun
 * @typedef {import('./table.js').Column<Row>} Column
 */

/** The most series that a chart draws. */
const drawn = 50;

/** The number of a series' samples that an instant query lists. */
const listed = 20;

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
 * @param {QueryRun[]} runs
 * @returns {{rows: Row[], title: string, shared: Child}} shared has sentences on the labels that the rows omit.
 */
function listOf(runs) {
  const lists = [...Map.groupBy(runs, run => run.letter)].map(([letter, own]) => ({ letter, ...rowsOf(own) }));
  const rows = lists.flatMap(list => list.rows);
  const shared = lists.map(
    ({ letter, common }) => common && [`All series${letter && ` of ${letter}`} match `, h('code', {}, common), '. '],
  );
  const total = count(new Set(rows.map(row => row.name)).size, 'series', 'series');
  return { rows, shared, title: runs.some(run => run.isTruncated) ? `The first ${total}` : total };
}

/**
 * @param {number} step
 * @param {boolean} hasPeaks
 */
function aboutSteps(step, hasPeaks) {
  if (hasPeaks)
    return `Each value is the peak of ${duration(step)}, in which the query is evaluated every ${duration(peakInterval)}.`;
  const caveat = step > peakInterval ? ', so a shorter spike may be absent' : '';
  return `The query is evaluated every ${duration(step)}${caveat}.`;
}

/** @type {Column} */
const nameColumn = {
  key: 'name',
  title: 'Series',
  value: row => row.name,
  cell: ({ color, name, run: { shift } }) => [
    color && swatch({ color, isDotted: Boolean(shift) }),
    h('code', {}, name),
    shift && [' ', h('span', { class: 'tag soft' }, shift.name)],
  ],
};

export class QueryResult {
  /** @type {Table<Row>} */
  table = new Table({ title: 'Series', some: 20, csv: saveSeries });
  /** @type {Map<Unit, Chart>} */
  charts = new Map();
  /** @type {Map<Unit, Parameters<Chart['show']>[0]>} */
  contents = new Map();
  /** @type {object[]} */
  marks = [];
  aboutMarks = h('p', { class: 'soft', hidden: true });
  element = h('div', { class: 'result', hidden: true }, this.aboutMarks, this.table.element);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
  }

  /**
   * @param {object[]} marks
   * @param {string} note
   */
  mark(marks, note) {
    this.marks = marks;
    this.aboutMarks.textContent = note;
    this.aboutMarks.hidden = !note;
    this.drawCharts();
  }

  drawCharts() {
    for (const [unit, chart] of this.charts) chart.element.hidden = !this.contents.has(unit);
    for (const [unit, content] of this.contents) {
      const chart = this.charts.get(unit) ?? new Chart(this.page, 'Result', unit);
      if (!this.charts.has(unit)) this.aboutMarks.before(chart.element);
      this.charts.set(unit, chart);
      chart.show({ ...content, marks: this.marks });
    }
  }

  /**
   * @param {Row[]} all
   * @param {Steps} steps
   */
  showCharts(all, steps) {
    /** @param {Row} row */
    const line = ({ color, label, samples, run }) => ({
      color: color ?? 'border',
      label: color && label,
      values: readSteps(samples, steps),
      isDotted: Boolean(run.shift),
    });
    this.contents.clear();
    if (!all.length)
      this.contents.set(plain, { title: 'Result', history: steps, emptyText: 'No series matches in this time range' });
    for (const [unit, rows] of Map.groupBy(all, row => row.unit)) {
      const usedColors = new Set(all.flatMap(row => row.color ?? [])).size;
      const largest = colorLargest(rows, usedColors).slice(0, drawn);
      const letters = [...new Set(rows.map(row => row.run.letter))].join(', ');
      const title =
        rows.length > drawn ? `The largest ${drawn} of ${count(rows.length, 'series', 'series')}` : 'Result';
      this.contents.set(unit, {
        title: letters ? `${title} of ${letters}` : title,
        history: steps,
        emptyText: 'No value is a finite number',
        lines: [...largest.filter(row => !row.color), ...largest.filter(row => row.color)].map(line),
      });
    }
    this.drawCharts();
  }

  /**
   * Shows the results of range queries.
   * @param {QueryRun[]} runs
   * @param {Steps} steps
   * @param {boolean} hasPeaks
   */
  showRange(runs, steps, hasPeaks) {
    const list = listOf(runs);
    this.element.hidden = !runs.length;
    this.showCharts(list.rows, steps);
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
    this.showTable(list, columns, aboutSteps(steps.step, hasPeaks));
  }

  /**
   * Shows the results of instant queries.
   * @param {QueryRun[]} runs
   * @param {number} time
   */
  showInstant(runs, time) {
    /** @param {Row} row */
    const cell = ({ samples, unit, run }) => [
      samples.length > listed && h('small', { class: 'below' }, `the last ${listed} of ${samples.length}`),
      samples
        .slice(-listed)
        .map(([at, text]) =>
          h('div', {}, this.cell(parse(text), unit), h('small', {}, moment(at - (run.shift?.seconds ?? 0), true))),
        ),
    ];
    const samples = {
      key: 'samples',
      title: 'Samples',
      number: true,
      value: (/** @type {Row} */ row) => row.known.at(-1),
      cell,
    };
    this.element.hidden = !runs.length;
    this.showTable(listOf(runs), [runs.some(run => run.isMatrix) ? samples : this.lastColumn(time)], '');
  }

  /**
   * @param {ReturnType<typeof listOf>} list
   * @param {Column[]} columns
   * @param {string} note
   */
  showTable({ rows, title, shared }, columns, note) {
    this.table.show(rows, {
      title,
      note: rows.length > 0 && [shared, note],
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
    return { key, title, number: true, value, cell: row => this.cell(value(row), row.unit) };
  }

  /**
   * @param {number | undefined} value
   * @param {Unit} unit
   */
  cell(value, unit) {
    if (value === undefined) return '–';
    if (unit === plain || !Number.isFinite(value)) return exact(value);
    return h('span', { title: exact(value) }, withUnit(unit, value));
  }
}
