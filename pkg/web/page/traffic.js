// @ts-check
// The charts of a workload's requests, errors and latency. The API provides their queries.
import { h, replace } from './dom.js';
import { requestTime } from './figures.js';
import { QueryChart } from './querychart.js';
import { here, keepOption, write } from './state.js';
import { duration, finePercent, plain, seconds } from './units.js';
import { warning } from './warnings.js';

/** @type {Record<string, {title: string, unit: Unit, quantity?: import('./queryunit.js').Quantity}>} */
const figures = {
  rate: { title: 'Requests a second', unit: plain },
  errors: { title: 'Errors', unit: finePercent, quantity: 'share' },
  p95: { title: 'Latency, p95', unit: seconds, quantity: 'seconds' },
  mean: { title: 'Latency, mean', unit: seconds, quantity: 'seconds' },
};

/**
 * @param {string[]} [warnings] the trafficWarnings of a response
 * @returns {Child}
 */
export const trafficWarnings = (warnings = []) =>
  warnings.map(text => warning(text, 'The figures may lack requests: '));

export class TrafficCharts {
  /** @type {NonNullable<Workload['trafficCharts']>} */
  queries = [];
  /** @type {Map<string, QueryChart>} by figure */
  charts = new Map();
  /** @type {object[]} */
  marks = [];
  /** @type {Map<string, string>} The colours of the lines, which are the same in all charts. */
  colors = new Map();
  choices = h('nav', { class: 'choice', 'aria-label': 'Split requests by' });
  grid = h('div', { class: 'trio' });
  notes = h('div', { class: 'soft' });
  /** The warnings of the charts, which mostly have the same. */
  lacks = h('div');
  element = h('section', { id: 'traffic' }, this.choices, this.grid, this.lacks, this.notes);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.by = page.state.options.by;
  }

  /**
   * @param {Workload} workload
   * @param {string[]} [warnings]
   */
  describe({ trafficCharts = [], trafficNotes = [] }, warnings) {
    this.queries = trafficCharts;
    const wholes = trafficCharts.filter(({ by }) => !by);
    const elements = wholes.map(({ figure }) => this.chartOf(figure).element);
    replace(this.grid, elements);
    replace(this.notes, trafficNotes.length > 0 && h('p', {}, trafficNotes.join(' ')), trafficWarnings(warnings));
    this.showChoices();
  }

  /** @param {string} figure */
  chartOf(figure) {
    const chart = this.charts.get(figure) ?? new QueryChart(this.page, figures[figure].title, figures[figure].unit);
    chart.mark(this.marks);
    this.charts.set(figure, chart);
    return chart;
  }

  showChoices() {
    const state = here();
    const links = [...new Set(this.queries.map(({ by }) => by))].map(by => {
      const attributes = {
        href: write({ ...state, options: { ...state.options, by } }),
        'data-key': `by ${by ?? 'nothing'}`,
        'aria-current': by === this.by ? 'true' : null,
        onclick: (/** @type {Event} */ event) => this.choose(event, by),
      };
      return h('a', attributes, by ?? 'nothing');
    });
    replace(this.choices, links.length > 1 && [h('span', {}, 'Split by'), links]);
  }

  /**
   * Splits the charts without loading the rest of the view again.
   * @param {Event} event
   * @param {string} [by]
   */
  choose(event, by) {
    const opensTab = event instanceof MouseEvent && (event.ctrlKey || event.metaKey || event.shiftKey);
    if (opensTab) return;
    event.preventDefault();
    this.by = by;
    this.colors.clear();
    keepOption('by', by);
    this.showChoices();
    this.update().catch(this.page.again);
  }

  /** @param {object[]} [marks] */
  mark(marks = []) {
    this.marks = marks;
    for (const chart of this.charts.values()) chart.mark(marks);
  }

  async update() {
    const wholes = this.queries.filter(({ by }) => !by);
    const updates = wholes.map(whole => {
      const split = this.queries.find(({ figure, by }) => figure === whole.figure && by === this.by);
      const { figure, by, query, metric, source, window, floor, ceiling } = split ?? whole;
      const place = source && source !== 'application' ? ` at ${source}` : '';
      const caption = [h('code', {}, metric), `${place} over ${duration(window)}. `];
      if (!split) caption.push(`It has no ${this.by}. `);
      if (floor && ceiling) caption.push(`Its buckets reach from ${requestTime(floor)} to ${requestTime(ceiling)}. `);
      const emptyText = figure === 'errors' && by === 'status' ? 'No errors were counted' : undefined;
      const unnamed = by ? 'none' : 'all';
      const { quantity } = figures[figure];
      const chart = this.chartOf(figure);
      const { colors } = this;
      const bounds = { floor, ceiling };
      return chart.update({ query, quantity, caption, emptyText, unnamed, colors, bounds, isQuiet: true });
    });
    await Promise.all(updates);
    const warnings = new Set(wholes.flatMap(({ figure }) => this.charts.get(figure)?.warnings ?? []));
    const paragraphs = [...warnings].map(text => warning(text));
    replace(this.lacks, paragraphs);
  }
}
