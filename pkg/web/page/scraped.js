// @ts-check
// Links from a workload to the metrics that its pods serve.
import { APIError, ConnectionError, now, ownFailure, scrapes } from './api.js';
import { h, replace } from './dom.js';
import { stepsOf } from './history.js';
import { describe, queryFor } from './metricquery.js';
import { search } from './metricsearch.js';
import { equals, literal, oneOf } from './promql.js';
import { theLast, wholeRange } from './retention.js';
import { write } from './state.js';
import { count, moment } from './units.js';

/** The number of metrics that have a link until the user requests all. */
const listed = 12;

/** Limits the part of the time range that is searched, in seconds, because nodes read all of it. */
const lookBack = 3600;

/** The number of steps in which the last successful scrape is searched. */
const points = 100;

/** Matches the metrics that describe a scrape or a runtime, and not the application. */
const generic = /^(up$|scrape_|go_|process_|promhttp_|jvm_|nodejs_|python_|dotnet_)|_created$/;

/** @typedef {import('./metricquery.js').Described & {href: string}} Linked */

/** @param {Linked} metric */
const linkTo = ({ name, help, href }) => h('a', { href, title: help || undefined }, name);

/** A MetricList is a disclosure with a searchable list. A refresh leaves it open, and keeps its filter. */
class MetricList {
  /** @type {Linked[]} */
  metrics = [];
  summary = h('summary');
  list = h('ul');
  field = h('input', {
    type: 'search',
    placeholder: 'Filter',
    'aria-label': 'Filter the metrics',
    autocapitalize: 'none',
    oninput: () => this.draw(),
  });
  element = h('details', { hidden: true, ontoggle: () => this.draw() }, this.summary, this.field, this.list);

  /** @param {Linked[]} metrics */
  show(metrics) {
    // New links would lose a click that has begun, and the position of the list.
    if (JSON.stringify(metrics) === JSON.stringify(this.metrics)) return;
    this.metrics = metrics;
    this.summary.textContent = `All ${count(metrics.length, 'metric')}`;
    this.draw();
  }

  draw() {
    if (!this.element.open) return;
    const items = search(this.metrics, this.field.value).map(metric =>
      h('li', {}, linkTo(metric), h('span', { class: 'message' }, metric.help)),
    );
    replace(this.list, items.length ? items : h('li', { class: 'soft' }, 'No metric has all these words.'));
  }
}

/** ScrapedLinks is hidden unless the workload's pods are targets. */
export class ScrapedLinks {
  isLoaded = !scrapes;
  /** Whether the last scrapes of the time range are all known to have failed. */
  isDown = false;
  intro = h('div');
  all = new MetricList();
  element = h('div', { id: 'scraped', hidden: true }, this.intro, this.all.element);

  /**
   * @param {Page} page
   * @param {string} namespace
   * @param {string} workload its name
   */
  constructor(page, namespace, workload) {
    this.page = page;
    this.namespace = namespace;
    this.workload = workload;
  }

  /** @param {string[]} pods */
  async update(pods) {
    if (this.isLoaded || !pods.length) return;
    this.isLoaded = true;
    try {
      await this.load(pods);
      this.isLoaded = !this.isDown;
    } catch (error) {
      this.isLoaded = error instanceof APIError && !error.isTransient && !(error instanceof ConnectionError);
      replace(
        this.intro,
        h('p', { class: 'bad' }, `The query for scraped metrics failed: ${ownFailure(error).message}`),
      );
      this.element.hidden = false;
    }
  }

  /** @param {string[]} pods */
  async load(pods) {
    const inNamespace = equals('namespace', this.namespace);
    const ofTargets = `${inNamespace}, ${oneOf('pod', pods)}`;
    const { time } = this.page.state;
    let lastUp = await this.lastScrapes(ofTargets, Math.min(time.seconds, lookBack));
    const isRecent = lastUp.size > 0 && [...lastUp.values()].every(Boolean);
    if (!isRecent && time.seconds > lookBack) lastUp = await this.lastScrapes(ofTargets, time.seconds);
    this.element.hidden = !lastUp.size;
    if (!lastUp.size) return;
    const ofJobs = `${inNamespace}, ${oneOf('job', [...lastUp.keys()])}`;
    const names = await this.names(`{${ofJobs}, ${oneOf('pod', pods)}}`, [...lastUp.values()]);
    /** @type {Prometheus<import('./metricquery.js').Metadata>} */
    const { data: metadata } = await this.page.get('metadata', {});
    // A prefix also matches the pods of other revisions.
    const prefix = `${this.workload}-`;
    const hasPrefix = pods.every(pod => pod.startsWith(prefix));
    const ofPods = hasPrefix ? `pod=~${JSON.stringify(`${literal(prefix)}.+`)}` : oneOf('pod', pods);
    const metrics = names.map(name => {
      const metric = describe(name, metadata);
      const { query } = queryFor(metric, { matchers: `${ofJobs}, ${ofPods}`, by: ['pod'] });
      return { ...metric, href: write({ path: ['query'], time, options: { q: query } }) };
    });
    this.show(metrics, Math.max(...lastUp.values()));
  }

  /** The steps end with the time range, so that they include a pod that has just started. */
  steps(seconds = this.page.state.time.seconds) {
    const { end = Math.floor(now()) } = this.page.state.time;
    return stepsOf({ end, seconds }, points);
  }

  /**
   * @param {string} matchers
   * @param {number} seconds the last part of the time range
   * @returns {Promise<Map<string, number>>} for each job, the end of the last step with a successful scrape, or 0
   */
  async lastScrapes(matchers, seconds) {
    const { first, last, step } = this.steps(seconds);
    const query = `max by (job) (max_over_time(up{${matchers}}[${step}s]))`;
    /** @type {Prometheus<{result: Series[]}>} */
    const { data, warnings } = await this.page.get('query_range', { query, start: first, end: last, step });
    const isKnown = data.result.length > 0 && !warnings?.length;
    this.isDown = isKnown && data.result.every(({ values }) => values.at(-1)?.[1] === '0');
    return new Map(
      data.result.map(({ metric, values }) => [metric.job, values.findLast(([, up]) => up === '1')?.[0] ?? 0]),
    );
  }

  /**
   * @param {string} selector
   * @param {number[]} times
   * @returns {Promise<string[]>} the metrics of the periods before these times, with the application's own first
   */
  async names(selector, times) {
    const { last, step } = this.steps();
    const seconds = Math.max(step, Math.min(this.page.state.time.seconds, lookBack));
    const names = new Set(['up']);
    for (const end of new Set(times.map(time => time || last))) {
      /** @type {Prometheus<string[]>} */
      const { data } = await this.page.get('label/__name__/values', { 'match[]': selector, start: end - seconds, end });
      for (const name of data) names.add(name);
    }
    return [...names].sort((a, b) => Number(generic.test(a)) - Number(generic.test(b)) || a.localeCompare(b));
  }

  /**
   * @param {Linked[]} metrics
   * @param {number} lastUp
   */
  show(metrics, lastUp) {
    const buckets = new Set(metrics.map(({ name }) => name).filter(name => name.endsWith('_bucket')));
    const main = metrics.filter(
      ({ name }) => buckets.has(name) || !buckets.has(name.replace(/_(count|sum)$/, '_bucket')),
    );
    const links = main.slice(0, listed).map((metric, i) => [i > 0 && ', ', linkTo(metric)]);
    replace(this.intro, h('p', {}, h('b', {}, 'Scraped metrics: '), links), this.isDown && this.aboutFailure(lastUp));
    this.all.show(metrics);
    this.all.element.hidden = metrics.length <= links.length;
    this.element.hidden = false;
  }

  /** @param {number} lastUp */
  aboutFailure(lastUp) {
    const { path, time } = this.page.state;
    const targets = write({ path: ['targets'], time, options: { filter: `${this.namespace} ${this.workload}` } });
    const text = lastUp
      ? `No scrape has succeeded since about ${moment(lastUp)}.`
      : 'No scrape succeeded in this time range.';
    const whole = wholeRange();
    const earlier = h('a', { href: write({ path, time: whole }) }, `Look for its metrics in ${theLast(whole)}`);
    const mayHaveEarlier = !lastUp && time.seconds < whole.seconds;
    return h(
      'p',
      { class: 'soft' },
      `${text} `,
      h('a', { href: targets }, 'Show its targets'),
      '. ',
      mayHaveEarlier && [earlier, '.'],
    );
  }
}
