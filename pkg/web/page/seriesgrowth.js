// @ts-check
// The metrics whose number of series grew most.
//
// Counting all series of a large cluster is too expensive. The sizes of the scrapes select a few jobs, and only two
// targets of each are counted: the one that grew most, and the largest. The largest may differ between the two times, so
// growth is seen across a rollout.
import { now, ownFailure } from './api.js';
import { h, sentence } from './dom.js';
import { newestSlot } from './history.js';
import { selectorFor } from './metricquery.js';
import { equals, matchers, oneOf, plainWarning } from './promql.js';
import { lateStart, offeredRanges } from './retention.js';
import { write } from './state.js';
import { Table } from './table.js';
import { moment } from './units.js';

/**
 * @typedef {{metric: Labels, value: Sample}} Point
 * @typedef {{labels: Labels, confined?: boolean, largestMetrics?: {metric: string, series: number}[]}} Target
 * @typedef {{labels: Labels, counts: Map<string, number>}} Counted A target with the series of each metric.
 * @typedef {{metric: string, job: string, before?: number, after: number, selector: string}} Row
 */

const scrapeSize = 'scrape_samples_post_metric_relabeling';

/** The number of jobs whose metrics are counted. */
const maxJobs = 10;

/** The time between two refreshes, and that in which a new installation has scraped all targets, in seconds. */
const interval = 300;

/** Excludes the metrics that Rollcall adds. Those of rules would be evaluated, and have warnings of their own. */
const onlyServed = `__name__!~"up|scrape_(duration_seconds|samples_.+|series_added)|ALERTS.*|rollcall_.+|.*:.*"`;

/** All annotated pods share a job, but their targets have the pods' labels. */
const byJob = 'by (namespace, job, app, app_kubernetes_io_name)';

/** @param {Labels} labels */
function jobOf({ namespace, job, app, app_kubernetes_io_name: name }) {
  const qualified = namespace && !job.startsWith(`${namespace}/`) ? `${namespace}/${job}` : job;
  return [...new Set([qualified, name, app])].filter(Boolean).join(' ');
}

/**
 * A trusted target may set the namespace of its series, so that is not compared.
 * @param {Labels} a
 * @param {Labels} b
 */
const isSameTarget = (a, b) => a.job === b.job && a.instance === b.instance;

/**
 * @param {Point[]} points
 * @param {...string} names
 * @returns {string} matchers for the values that the points have
 */
const anyOf = (points, ...names) =>
  names
    .map(name =>
      oneOf(
        name,
        points.map(({ metric }) => metric[name] ?? ''),
      ),
    )
    .join(', ');

/** @param {Row} row */
const growthOf = ({ before, after }) => (before === undefined ? 0 : after - before);

/**
 * @param {Counted} target
 * @param {Counted | undefined} earlier
 * @param {Target[]} listed
 * @returns {Row[]}
 */
function compare({ labels, counts }, earlier, listed) {
  const { confined, largestMetrics = [] } = listed.find(target => isSameTarget(target.labels, labels)) ?? {};
  // A target that has grown beyond a limit has no stored series, but its agent reports the largest metrics.
  const current = counts.size ? counts : new Map(largestMetrics.map(({ metric, series }) => [metric, series]));
  const { namespace, job } = labels;
  return [...current].map(([metric, after]) => ({
    metric,
    job: jobOf(labels),
    before: earlier?.counts.size ? (earlier.counts.get(metric) ?? 0) : undefined,
    after,
    selector: selectorFor(metric, matchers(confined ? { namespace, job } : { job })),
  }));
}

export class SeriesGrowth {
  due = 0;
  /** @type {Set<string>} */
  warnings = new Set();
  /** @type {Table<Row>} */
  table = new Table({
    title: 'Metrics that grew most',
    sort: 'growth',
    option: 'grown',
    text: row => `${row.metric} ${row.job}`,
    csv: {
      name: 'metrics-that-grew-most',
      columns: {
        metric: row => row.metric,
        job: row => row.job,
        before: row => row.before,
        after: row => row.after,
        growth: row => row.after - (row.before ?? NaN),
      },
    },
    columns: [
      { key: 'metric', title: 'Metric', value: row => row.metric, cell: row => this.name(row) },
      {
        key: 'before',
        title: 'Then',
        number: true,
        value: row => row.before,
        cell: row => row.before?.toLocaleString('en') ?? 'no data',
      },
      {
        key: 'after',
        title: 'Now',
        number: true,
        value: row => row.after,
        cell: row => row.after.toLocaleString('en'),
      },
      {
        key: 'growth',
        title: 'Growth',
        number: true,
        value: growthOf,
        cell: row => (row.before === undefined ? 'unknown' : `+${growthOf(row).toLocaleString('en')}`),
      },
    ],
  });
  element = h('div', { id: 'grown', hidden: true }, this.table.element);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    // The view has no other control for the time.
    const links = offeredRanges().map(time => {
      const isCurrent = time.range === page.state.time.range;
      return h('a', { href: write({ ...page.state, time }), 'aria-current': isCurrent && 'true' }, time.range);
    });
    this.table.body.before(
      h('nav', { class: 'choice', 'aria-label': 'Period of growth' }, h('span', {}, 'Within'), links),
    );
  }

  /** @param {Target[]} listed */
  async update(listed) {
    if (now() < this.due || !listed.length) return;
    const { time } = this.page.state;
    const end = newestSlot();
    const wanted = time.start ?? end - time.seconds;
    const oldest = lateStart({ start: wanted - interval, seconds: 0 });
    const start = Math.floor(oldest ? oldest + interval : wanted);
    if (start >= end) return;
    const title = `Metrics that grew most since ${moment(start)}`;
    this.warnings.clear();
    try {
      const rows = await this.load(start, end, listed);
      const text = rows.length
        ? `These are the series of one target of a job: the largest, or the one that grew most. Only the jobs that grew most are counted.`
        : 'No growth was found in any target.';
      const warnings = [...this.warnings].map(warning => h('span', { class: 'below warm' }, sentence(warning)));
      this.table.show(rows, { title, note: [text, warnings] });
    } catch (error) {
      this.table.show([], {
        title,
        note: h('span', { class: 'bad' }, `The query failed: ${ownFailure(error).message}`),
      });
    }
    this.element.hidden = false;
    this.due = now() + interval;
  }

  /**
   * @param {number} start
   * @param {number} end
   * @param {Target[]} listed
   */
  async load(start, end, listed) {
    const { namespace } = this.page.state.options;
    const sizes = selectorFor(scrapeSize, namespace ? equals('namespace', namespace) : '');
    const all = await Promise.all([this.ofLargest(sizes, start, end, listed), this.ofGrown(sizes, start, end, listed)]);
    const rows = all.flat().filter(row => row.before === undefined || growthOf(row) > 0);
    // The last row of a metric and a job remains, which is the one with the most growth.
    rows.sort((a, b) => growthOf(a) - growthOf(b));
    return [...new Map(rows.map(row => [`${row.metric} ${row.job}`, row])).values()];
  }

  /**
   * Compares the target of each job that grew most with its own past.
   * @param {string} sizes
   * @param {number} start
   * @param {number} end
   * @param {Target[]} listed
   */
  async ofGrown(sizes, start, end, listed) {
    const growth = `${sizes} - ((${sizes} offset ${end - start}s) > 0)`;
    try {
      const targets = await this.query(`topk(${maxJobs}, topk ${byJob} (1, ${growth}) > 0)`, end);
      const [before, after] = await Promise.all([this.count(targets, start), this.count(targets, end)]);
      return [...after].flatMap(([job, target]) => compare(target, before.get(job), listed));
    } catch (error) {
      // The query has a series for each target, which may exceed a limit in a large cluster.
      this.warnings.add(`only the largest target of each job was checked: ${ownFailure(error).message}`);
      return [];
    }
  }

  /**
   * Compares the largest target of each job with the one that was largest before.
   * @param {string} sizes
   * @param {number} start
   * @param {number} end
   * @param {Target[]} listed
   */
  async ofLargest(sizes, start, end, listed) {
    const current = `max ${byJob} (${sizes})`;
    const earlier = `max ${byJob} (${sizes} offset ${end - start}s)`;
    // A job without an earlier size may be new, or its data may be missing. It ranks after all known growth.
    const growth = `${current} - (${earlier} > 0) or (${current} unless ${earlier}) / 1e9`;
    const jobs = await this.query(`topk(${maxJobs}, (${growth}) > 0)`, end);
    if (!jobs.length) return [];
    const [before, after] = await Promise.all([this.countLargest(jobs, start), this.countLargest(jobs, end)]);
    return [...after].flatMap(([job, target]) => compare(target, before.get(job), listed));
  }

  /**
   * @param {Point[]} jobs
   * @param {number} time
   * @returns {Promise<Map<string, Counted>>} the largest target of each job
   */
  async countLargest(jobs, time) {
    const wanted = jobs.map(({ metric }) => jobOf(metric));
    const largest = await this.query(`topk ${byJob} (1, ${scrapeSize}{${anyOf(jobs, 'namespace', 'job')}})`, time);
    const targets = largest.filter(({ metric }) => wanted.includes(jobOf(metric)));
    return this.count(targets, time);
  }

  /**
   * @param {Point[]} targets
   * @param {number} time
   * @returns {Promise<Map<string, Counted>>} by job
   */
  async count(targets, time) {
    const counted = new Map();
    if (!targets.length) return counted;
    const selector = `{${anyOf(targets, 'job', 'instance')}, ${onlyServed}}`;
    const all = await this.query(`count by (__name__, job, instance) (${selector})`, time);
    for (const { metric: labels } of targets) {
      const own = all.filter(({ metric }) => isSameTarget(metric, labels));
      const counts = new Map(own.map(({ metric, value }) => [metric.__name__, Number(value[1])]));
      counted.set(jobOf(labels), { labels, counts });
    }
    return counted;
  }

  /**
   * @param {string} query
   * @param {number} time
   */
  async query(query, time) {
    /** @type {Prometheus<{result: Point[]}>} */
    const { data, warnings = [] } = await this.page.get('query', { query, time });
    for (const warning of warnings) this.warnings.add(plainWarning(warning));
    return data.result;
  }

  /**
   * @param {Row} row
   * @returns {Child}
   */
  name({ metric, job, selector }) {
    const href = write({ path: ['query'], time: this.page.state.time, options: { q: `count(${selector})` } });
    return [h('a', { href }, metric), h('small', { class: 'below' }, job)];
  }
}
