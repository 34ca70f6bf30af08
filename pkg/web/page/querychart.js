// @ts-check
// A chart of a PromQL query over the page's time range.
import { ownFailure } from './api.js';
import { Chart } from './chart.js';
import { comparesDays } from './daybefore.js';
import { h, replace } from './dom.js';
import { highest, Retry, readSteps, stepsOf } from './history.js';
import { plainWarning } from './promql.js';
import { day, write } from './state.js';
import { count } from './units.js';
import { warning } from './warnings.js';

/** The points of each series. */
const points = 150;

/** These limit the series that are fetched, and those that have a colour and a name. */
const fetched = 200;
const colored = 6;

/**
 * @typedef {object} ChartQuery
 * @property {string} query
 * @property {import('./queryunit.js').Quantity} [quantity] Sets the unit in the view Query.
 * @property {number} [threshold]
 * @property {{floor?: number, ceiling?: number}} [bounds] Values at these bounds stand for any beyond them.
 * @property {(labels: Labels) => boolean} [keep] Selects among the series of the result.
 * @property {boolean} [isQuiet] Leaves the warnings to the caller.
 * @property {Child} [caption]
 * @property {string} [emptyText] Explains a complete result without series.
 * @property {string} [unnamed] The name of a series without labels.
 * @property {Map<string, string>} [colors] The preferred colours by name, to which the chart adds its own.
 * @property {Map<string, {color: string, isDotted?: boolean, width?: number, isCompared?: boolean}>} [styles] The lines
 *   in their order, by name, if all are known. Only those with isCompared get a line for the day before.
 */

/** A QueryChart reports below the chart what its result lacks, and why its query failed. */
export class QueryChart {
  /** The query and the last step of the result that is drawn. */
  drawn = '';
  /** The query of the last update. A late response to another is dropped. */
  wanted = '';
  /** @type {object[]} */
  marks = [];
  /** @type {Parameters<Chart['show']>[0] | undefined} */
  content;
  /** @type {string[]} */
  warnings = [];
  notes = h('div', { class: 'soft' });

  /**
   * @param {Page} page
   * @param {string} title
   * @param {Unit} unit
   */
  constructor(page, title, unit) {
    this.page = page;
    this.comparesDays = comparesDays(page);
    this.retry = new Retry(page.state.time);
    this.chart = new Chart(page, title, unit);
    this.element = h('div', { class: 'querychart' }, this.chart.element, this.notes);
  }

  /** @param {object[]} marks */
  mark(marks) {
    this.marks = marks;
    if (this.content) this.chart.show({ ...this.content, marks });
  }

  /**
   * @param {string} query
   * @param {{first: number, last: number, step: number}} steps
   * @returns {Promise<Prometheus<{result: Series[]}>>}
   */
  get(query, { first, last, step }) {
    return this.page.get('query_range', { query, start: first, end: last, step, limit: fetched });
  }

  /** @param {ChartQuery} chartQuery */
  async update({
    query,
    quantity,
    threshold,
    bounds,
    keep = () => true,
    isQuiet,
    caption,
    emptyText,
    unnamed = 'value',
    colors = new Map(),
    styles,
  }) {
    this.wanted = query;
    const { time } = this.page.state;
    const steps = stepsOf(time, points);
    const key = `${steps.last} ${query}`;
    if (key === this.drawn && !this.retry.due) return;
    /** @type {Prometheus<{result: Series[]}>} */
    let response;
    /** @type {Prometheus<{result: Series[]}> | undefined} */
    let earlier;
    const earlierSteps = { ...steps, first: steps.first - day, last: steps.last - day };
    try {
      response = await this.get(query, steps);
      if (this.comparesDays) earlier = await this.get(query, earlierSteps);
    } catch (error) {
      const { message, isTransient } = ownFailure(error);
      if (query !== this.wanted) return;
      if (!this.drawn.endsWith(` ${query}`)) {
        this.content = { history: steps, emptyText: 'No data is known' };
        this.mark(this.marks);
      }
      replace(this.notes, h('p', { class: 'bad' }, `The query for this chart failed: ${message}`));
      this.retry.after({ complete: true });
      this.drawn = isTransient ? '' : key;
      return;
    }
    if (query !== this.wanted) return;
    const earlierWarnings = (earlier?.warnings ?? []).map(warning => `The day before: ${plainWarning(warning)}`);
    const warnings = [...(response.warnings ?? []), ...earlierWarnings];
    this.warnings = warnings;
    const series = response.data.result.filter(({ metric }) => keep(metric));
    const earlierSeries = earlier?.data.result.filter(({ metric }) => keep(metric)) ?? [];
    /**
     * @param {Series[]} all
     * @param {typeof steps} at
     */
    const linesOf = (all, at) =>
      all
        .map(({ metric, values }) => ({ label: nameOf(metric, all) || unnamed, values: readSteps(values, at) }))
        .sort((a, b) => highest(b.values) - highest(a.values));
    const lines = linesOf(series, steps);
    const others = lines.slice(colored).map(({ values }) => ({ color: 'border', values }));
    const named = styles ? withStyles(lines, styles) : withColors(lines.slice(0, colored), colors);
    const earlierLines = linesOf(earlierSeries, earlierSteps).filter(
      ({ label }) => !styles || styles.get(label)?.isCompared,
    );
    this.content = {
      history: steps,
      bounds,
      lines: [...others, ...named, ...asDayBefore(earlierLines.slice(0, colored), named)],
      levels: threshold === undefined ? [] : [{ label: 'threshold', value: threshold }],
      emptyText: warnings.length ? 'No data is known' : (emptyText ?? 'No data in this time range'),
    };
    this.mark(this.marks);
    const grey = others.length > 0 && `Grey: ${count(others.length, 'smaller series', 'smaller series')}. `;
    const href = write({ path: ['query'], time, options: { q: query, unit: quantity } });
    const link = h('a', { href }, 'Open in Query');
    replace(this.notes, !isQuiet && warnings.map(text => warning(text)), h('p', {}, caption, grey, link));
    // Missing nodes may return, whereas a source that was off stays so for that time.
    this.retry.after({ complete: warnings.every(text => /lacks series of source|due to limit/.test(text)) });
    this.drawn = key;
  }
}

/** @typedef {{label: string, values: Float64Array, color?: string}} Line */

/**
 * @param {Line[]} lines
 * @param {NonNullable<ChartQuery['styles']>} styles
 * @returns {Line[]}
 */
function withStyles(lines, styles) {
  const order = [...styles.keys()];
  return lines
    .toSorted((a, b) => order.indexOf(a.label) - order.indexOf(b.label))
    .map(line => ({ ...line, ...styles.get(line.label), hasEnded: Number.isNaN(line.values.at(-1)) }));
}

/**
 * @param {Line[]} earlier
 * @param {Line[]} current
 * @returns {Line[]} the earlier lines, dotted, in the colours of the current ones
 */
function asDayBefore(earlier, current) {
  return earlier.map(({ label, values }) => {
    const color = current.find(line => line.label === label)?.color ?? 'soft';
    return { label: `${label}, the day before`, values, color, isDotted: true };
  });
}

/**
 * @param {Line[]} lines
 * @param {Map<string, string>} preferred
 * @returns {Line[]} the lines, each with another colour
 */
function withColors(lines, preferred) {
  const free = new Set(Array.from({ length: colored }, (_, i) => `line${i + 1}`));
  const kept = lines.map(({ label }) => (free.delete(preferred.get(label) ?? '') ? preferred.get(label) : undefined));
  return lines.map((line, i) => {
    const unused = [...free].find(one => ![...preferred.values()].includes(one));
    const color = kept[i] ?? unused ?? [...free][0];
    free.delete(color);
    if (!preferred.has(line.label)) preferred.set(line.label, color);
    // The last rate of a series that has ended covers only a part of its window.
    return { ...line, color, hasEnded: line.values.subarray(-2).every(Number.isNaN) };
  });
}

/**
 * @param {Labels} labels
 * @param {Series[]} all
 * @returns {string} the values of the labels, without a namespace or a node that all series share
 */
function nameOf({ __name__, ...labels }, all) {
  /** @param {string} name */
  const isShared = name =>
    ['namespace', 'node'].includes(name) && all.every(({ metric }) => metric[name] === labels[name]);
  const own = Object.keys(labels).filter(name => !isShared(name));
  return (own.length ? own : Object.keys(labels)).map(name => labels[name]).join(' ') || __name__;
}
