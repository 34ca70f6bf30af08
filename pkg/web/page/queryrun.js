// @ts-check
// The evaluation of one expression for one period, and the notes on its result.
import { ownFailure, scrapes } from './api.js';
import { sentence } from './dom.js';
import { plainWarning } from './promql.js';
import { parenthesized } from './querysplit.js';
import { metricsOf, selectorsOf } from './queryunit.js';
import { lateStart } from './retention.js';
import { moment } from './units.js';

/**
 * @typedef {{resultType: 'matrix', result: Series[]}
 *   | {resultType: 'vector', result: {metric: Labels, value: Sample}[]}
 *   | {resultType: 'scalar' | 'string', result: Sample}} Result
 * @typedef {{name: string, seconds: number}} Shift An earlier period.
 * @typedef {import('./queryresult.js').Steps} Steps One step stands for an instant query.
 */

/** The most series that are fetched. */
const fetched = 500;

/** The interval at which a step is searched for its peak, in seconds. */
export const peakInterval = 60;

const truncation = 'results truncated due to limit';

/** Matches the info about a query that reaches before the history, and captures when that begins. */
const beforeHistory = /reaches before the history, which begins at (\S+);/;

/**
 * @param {Result} data
 * @returns {Series[]}
 */
function seriesOf(data) {
  if (data.resultType === 'matrix') return data.result;
  if (data.resultType === 'vector') return data.result.map(({ metric, value }) => ({ metric, values: [value] }));
  return [{ metric: {}, values: [data.result] }];
}

export class QueryRun {
  /** @type {import('./queryunit.js').Expr | undefined} */
  tree;
  /** @type {Unit | undefined} Overrides the unit that the tree implies. */
  unit;
  /** @type {Series[]} with the times of the page's range, even for an earlier period */
  series = [];
  /** @type {string[]} */
  warnings = [];
  /** @type {string[]} */
  infos = [];
  /** @type {string[]} the query's metrics that the server does not know */
  unknown = [];
  /** When the history begins, if the query reaches before that. */
  knownSince = 0;
  /** A query that is wrong or too expensive is not repeated. */
  failure = '';

  /**
   * @param {Page} page
   * @param {string} query
   * @param {string} letter is empty for the only expression
   * @param {Shift} [shift]
   */
  constructor(page, query, letter, shift) {
    this.page = page;
    this.query = query;
    this.letter = letter;
    this.shift = shift;
  }

  /** A range of samples cannot be evaluated in steps. */
  get isMatrix() {
    return ['matrixSelector', 'subquery'].includes(this.tree?.type ?? '');
  }

  get isTruncated() {
    return this.warnings.includes(truncation);
  }

  async parse() {
    if (this.tree) return;
    /** @type {Prometheus<import('./queryunit.js').Expr> | undefined} */
    const response = await this.get('parse_query', { query: this.query });
    this.tree = response?.data;
  }

  /**
   * An earlier period is queried at its own times, so that the query needs no offsets.
   * @param {Steps} steps
   * @param {boolean} findsPeaks
   */
  async evaluate({ first, last, step, size }, findsPeaks) {
    const back = this.shift?.seconds ?? 0;
    const start = first - back;
    let { query } = this;
    if (findsPeaks && selectorsOf(this.tree).length)
      query = `max_over_time(${parenthesized(query)}[${step}s:${peakInterval}s])`;
    /** @type {Prometheus<Result> | undefined} */
    const response =
      size === 1
        ? await this.get('query', { query, time: start, limit: fetched })
        : await this.get('query_range', { query, start, end: last - back, step, limit: fetched });
    if (!response) return;
    const { data, warnings = [], infos = [] } = response;
    this.series = seriesOf(data).map(({ metric, values }) => ({
      metric,
      values: values.map(([time, value]) => [time + back, value]),
    }));
    this.warnings = warnings;
    this.infos = infos.filter(text => !beforeHistory.test(text));
    const since = infos.map(text => beforeHistory.exec(text)?.[1]).find(Boolean);
    this.knownSince = since ? Date.parse(since) / 1000 : 0;
    if (this.shift) this.knownSince ||= lateStart({ start, seconds: last - first }) ?? 0;
    this.unknown = this.series.length || this.shift ? [] : await this.unknownMetrics();
  }

  async unknownMetrics() {
    /** @type {Prometheus<string[]> | undefined} */
    const known = await this.get('label/__name__/values', {});
    return metricsOf(this.tree).filter(metric => !known?.data.includes(metric));
  }

  /**
   * @template T
   * @param {string} path
   * @param {Record<string, string | number>} parameters
   * @returns {Promise<Prometheus<T> | undefined>} nothing after a failure
   */
  async get(path, parameters) {
    if (this.failure) return undefined;
    try {
      return await this.page.get(path, parameters);
    } catch (error) {
      const { status, message } = ownFailure(error);
      if (status === 401) throw error;
      this.failure = message;
      return undefined;
    }
  }

  /** @returns {{tone?: string, text: string}[]} */
  notes() {
    const subject = [this.letter, this.shift && `the ${this.shift.name}`].filter(Boolean).join(', ');
    /**
     * @param {string} text
     * @param {string} [tone]
     */
    const note = (text, tone) => ({ tone, text: sentence(subject ? `${subject}: ${text}` : text) });
    if (this.failure) return [note(`the query failed: ${this.failure}`, 'bad')];
    const tooMany = `the result has more than ${fetched} series. Aggregate them, or use topk`;
    const why = scrapes
      ? 'No target has served it recently.'
      : 'The metrics of applications need scraping, which is off.';
    const notes = [
      ...this.warnings.map(text => note(text === truncation ? tooMany : plainWarning(text), 'bad')),
      ...this.unknown.map(metric => note(`Rollcall has no metric ${metric}. ${why}`, 'warm')),
      ...this.infos.map(text => note(plainWarning(text))),
    ];
    if (this.knownSince) {
      const effect =
        this.shift && !this.series.length ? 'There is nothing to compare with' : 'Earlier data may be missing';
      notes.push(
        note(`the query reaches before the history, which begins at ${moment(this.knownSince)}. ${effect}`, 'warm'),
      );
    } else if (subject && !this.series.length) {
      notes.push(note('no series matches'));
    }
    return notes;
  }
}
