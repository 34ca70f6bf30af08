// @ts-check
// Links from a workload to the metrics that its pods serve.
import { APIError, ConnectionError, now, ownFailure, scrapes } from './api.js';
import { h, replace } from './dom.js';
import { equals, literal, oneOf } from './promql.js';
import { write } from './state.js';

/** The number of metrics that have a link. */
const listed = 12;

/** Limits the part of the time range that is searched, in seconds, because nodes read all of it. */
const lookBack = 3600;

/** Matches the metrics that describe a scrape or a runtime, and not the application. */
const generic = /^(up$|scrape_|go_|process_|promhttp_)/;

/**
 * @param {string} metric
 * @param {string} selector its label matchers
 * @returns {string} a query that suits the type that the metric's name suggests
 */
function queryOf(metric, selector) {
  const isPlain = /^[a-z_:][\w:]*$/i.test(metric);
  const series = isPlain ? `${metric}{${selector}}` : `{${JSON.stringify(metric)}, ${selector}}`;
  if (metric.endsWith('_bucket')) return `histogram_quantile(0.95, sum by (le, pod) (rate(${series}[5m])))`;
  return /_(total|count|sum)$/.test(metric) ? `rate(${series}[5m])` : series;
}

/** ScrapedLinks is hidden unless the workload's pods are targets. */
export class ScrapedLinks {
  isLoaded = !scrapes;
  element = h('p', { id: 'scraped', hidden: true });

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
    } catch (error) {
      this.isLoaded = error instanceof APIError && !error.isTransient && !(error instanceof ConnectionError);
      replace(
        this.element,
        h('span', { class: 'bad' }, `The query for scraped metrics failed: ${ownFailure(error).message}`),
      );
      this.element.hidden = false;
    }
  }

  /** @param {string[]} pods */
  async load(pods) {
    const inNamespace = equals('namespace', this.namespace);
    const jobs = await this.values('job', `up{${inNamespace}, ${oneOf('pod', pods)}}`);
    this.element.hidden = true;
    if (!jobs.length) return;
    const ofJobs = `${inNamespace}, ${oneOf('job', jobs)}`;
    const all = await this.values('__name__', `{${ofJobs}, ${oneOf('pod', pods)}}`);
    const buckets = new Set(all.filter(name => name.endsWith('_bucket')));
    const metrics = all
      .filter(name => name.endsWith('_bucket') || !buckets.has(name.replace(/_(count|sum)$/, '_bucket')))
      .sort((a, b) => Number(generic.test(a)) - Number(generic.test(b)));
    // A prefix also matches the pods of other revisions.
    const prefix = `${this.workload}-`;
    const hasPrefix = pods.every(pod => pod.startsWith(prefix));
    const ofPods = hasPrefix ? `pod=~${JSON.stringify(`${literal(prefix)}.+`)}` : oneOf('pod', pods);
    const { time } = this.page.state;
    const links = metrics.slice(0, listed).map((metric, i) => {
      const href = write({ path: ['query'], time, options: { q: queryOf(metric, `${ofJobs}, ${ofPods}`) } });
      return [i > 0 && ', ', h('a', { href }, metric)];
    });
    const more = metrics.length - links.length;
    replace(this.element, h('b', {}, 'Scraped metrics: '), links, more > 0 && `, and ${more} more in Query`);
    this.element.hidden = !links.length;
  }

  /**
   * @param {string} label
   * @param {string} selector
   */
  async values(label, selector) {
    const { end = Math.floor(now()), seconds } = this.page.state.time;
    const start = end - Math.min(seconds, lookBack);
    /** @type {Prometheus<string[]>} */
    const { data } = await this.page.get(`label/${label}/values`, { 'match[]': selector, start, end });
    return data;
  }
}
