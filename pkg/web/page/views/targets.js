// The monitors and their targets, with the problems first.
import { csvButton, fileName, saveCSV } from '../csv.js';
import { h, replace, sentence } from '../dom.js';
import { targetColumns } from '../records.js';
import { SeriesGrowth } from '../seriesgrowth.js';
import { SeriesUsage } from '../seriesusage.js';
import { keepOption, write } from '../state.js';
import { Table } from '../table.js';
import { count, inPageZone, moment } from '../units.js';

// These limit the monitors of a section and the targets of a monitor, until the user requests more.
const someMonitors = 50, someTargets = 20;

// inView is the number of a monitor's failing targets that are visible without a click.
const inView = 3;

/**
 * @typedef {object} Target An element of activeTargets in /api/v1/targets.
 * @property {string} scrapePool
 * @property {string} scrapeUrl
 * @property {string} scrapeInterval
 * @property {Record<string, string>} labels
 * @property {Record<string, string>} discoveredLabels
 * @property {'up' | 'down' | 'unknown'} health
 * @property {string} lastError
 * @property {string} [lastScrape]
 * @property {number} lastScrapeDuration In seconds.
 * @property {boolean} [confined] All its series have its namespace.
 * @property {string} [scrapedBy] The node of its agent.
 * @property {number} series
 * @property {{metric: string, series: number}[]} [largestMetrics]
 * @property {string[]} [notes]
 */

/**
 * @typedef {object} Monitor An endpoint of a monitor, or a monitor that is refused as a whole.
 * @property {string} scrapePool
 * @property {string} kind
 * @property {string} [namespace] Absent for built-in targets and annotations.
 * @property {string} name
 * @property {number} targets
 * @property {boolean} [refused]
 * @property {boolean} [lacking] It lacks targets that it is probably meant to have.
 * @property {number} unlisted The number of its targets that the response omits.
 * @property {string[]} [reasons] Why it has no targets, or why some pods have none.
 * @property {string[]} [notes]
 * @property {string} title Its name on the page.
 * @property {Target[]} listed Its targets, with the failing ones first.
 */

/** @typedef {{metric: string, series: number, monitor: Monitor}} Metric */

/** @type {(target: Target) => {namespace: string, name: string}} */
const podOf = ({ discoveredLabels: labels }) => ({ namespace: labels.__meta_kubernetes_namespace, name: labels.__meta_kubernetes_pod_name });

/** @type {(target: Target) => boolean} */
const isOfProbe = ({ scrapePool }) => scrapePool.startsWith('probe/');

/** @type {(targets: Target[], health: string) => number} */
const countOf = (targets, health) => targets.filter(target => target.health === health).length;

/** @type {(targets: Target[]) => number} */
const seriesOf = targets => targets.reduce((sum, { series }) => sum + series, 0);

/**
 * @param {{monitors: Monitor[], activeTargets: Target[]}} data
 * @returns {Monitor[]} the monitors with their titles and targets.
 */
function monitorsOf({ monitors, activeTargets }) {
  const byPool = Map.groupBy(activeTargets, ({ scrapePool }) => scrapePool);
  const fullName = ({ namespace, name }) => namespace ? `${namespace}/${name}` : name;
  const endpoints = Map.groupBy(monitors, monitor => monitor.kind + fullName(monitor));
  return monitors.map(monitor => {
    const hasSeveral = endpoints.get(monitor.kind + fullName(monitor)).length > 1;
    const endpoint = hasSeveral ? `, endpoint ${monitor.scrapePool.split('/').at(-1)}` : '';
    // The order of the words is down, unknown, up.
    const listed = (byPool.get(monitor.scrapePool) ?? []).toSorted((a, b) => a.health.localeCompare(b.health));
    return { ...monitor, title: fullName(monitor) + endpoint, listed, unlisted: monitor.targets - listed.length };
  });
}

/**
 * @param {Monitor} monitor
 * @returns {'critical' | 'warning' | 'good' | 'quiet'} its class
 */
function levelOf({ refused, lacking, listed, unlisted, targets }) {
  if (refused || countOf(listed, 'down')) return 'critical';
  if (lacking || unlisted || listed.some(({ lastError }) => lastError)) return 'warning';
  return targets ? 'good' : 'quiet';
}

/**
 * @param {Monitor[]} monitors
 * @param {string} filter
 * @returns {Monitor[]} those that contain all words of the filter, or else with only the targets that do
 */
function filtered(monitors, filter) {
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = texts => {
    const text = texts.flat().join(' ').toLowerCase();
    return words.every(word => text.includes(word));
  };
  return monitors.flatMap(monitor => {
    const own = [monitor.scrapePool, ...monitor.reasons ?? []];
    if (matches(own)) return [monitor];
    const listed = monitor.listed.filter(target =>
      matches([own, Object.values(podOf(target)), target.labels.job, target.labels.instance, target.health, target.scrapeUrl, target.lastError]));
    return listed.length ? [{ ...monitor, listed }] : [];
  });
}

/**
 * @param {Monitor} monitor
 * @returns {Metric[]} the sums of the largest metrics of its targets
 */
function metricsOf(monitor) {
  const sums = new Map();
  for (const { metric, series } of monitor.listed.flatMap(({ largestMetrics = [] }) => largestMetrics)) {
    sums.set(metric, (sums.get(metric) ?? 0) + series);
  }
  return [...sums].map(([metric, series]) => ({ metric, series, monitor }));
}

/**
 * @param {string} metric
 * @param {Target[]} targets
 * @param {string[]} names labels, which are matched if all targets have the same value
 * @returns {string} a selector of PromQL
 */
function selector(metric, targets, names) {
  const [{ labels }] = targets;
  const shared = names.filter(name => labels[name] && targets.every(target => target.labels[name] === labels[name]));
  const matchers = shared.map(name => `${name}=${JSON.stringify(labels[name])}`);
  if (/^[a-z_:][\w:]*$/i.test(metric)) return `${metric}{${matchers.join(', ')}}`;
  return `{${[JSON.stringify(metric), ...matchers].join(', ')}}`;
}

export class TargetsView {
  /** @type {Set<string>} the pools whose targets are expanded */
  open = new Set();

  /** @type {Set<string>} the lists that the user has requested in full */
  whole = new Set();

  /** @type {Monitor[] | undefined} */
  monitors;

  // The view shows the present, so it is refreshed even if the URL has a period, as that of an alert does.
  live = true;

  constructor(page) {
    this.page = page;
    this.filter = h('input', {
      type: 'search', id: 'filter-targets', value: page.state.options.filter, placeholder: 'Monitor, namespace, pod or error',
      autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false',
      oninput: () => {
        keepOption('filter', this.filter.value || undefined);
        this.draw();
      },
    });
    this.tools = h('div', { class: 'tools', hidden: true }, h('label', {}, 'Filter ', this.filter), csvButton('targets', () => this.save()));
    this.warnings = h('ul', { class: 'notes', 'aria-label': 'Warnings', hidden: true });
    this.lists = h('div', { id: 'targets' });
    this.metrics = new Table({
      title: 'Metrics with the most series', sort: 'series', text: null,
      columns: [
        { key: 'metric', title: 'Metric', value: row => row.metric, cell: row => this.metricLink(row) },
        { key: 'monitor', title: 'Monitor', value: row => row.monitor.title, cell: row => row.monitor.title },
        { key: 'series', title: 'Series', number: true, value: row => row.series, cell: row => row.series.toLocaleString('en') },
      ],
    });
    this.metrics.element.id = 'largest';
    this.usage = new SeriesUsage(page);
    this.growth = new SeriesGrowth(page);
    const { namespace } = page.state.options;
    this.where = namespace ? { namespace } : {};
    const scope = namespace && [`, in the namespace ${namespace}; `, h('a', { href: page.link('targets') }, 'all namespaces')];
    this.element = h('div', {}, h('h1', {}, 'Targets', h('small', {}, 'now', scope)), this.tools, this.warnings, this.lists,
      this.usage.element, this.growth.element, this.metrics.element);
  }

  async update() {
    const { data, warnings = [] } = await this.page.get('targets', { ...this.where, kubelets: false });
    if (!data.monitors) {
      this.page.showStatus('Scraping is off');
      replace(this.lists, h('p', {},
        'The Helm value ', h('code', {}, 'scrape.enabled'), ' turns scraping on.'));
      return;
    }
    this.monitors = monitorsOf(data);
    this.tools.hidden = false;
    const { leftOut = [], notes = [] } = data;
    const remarks = [...notes, ...leftOut];
    this.warnings.hidden = !warnings.length && !remarks.length;
    this.warnings.replaceChildren(
      ...warnings.map(text => h('li', { class: 'bad' }, sentence(inPageZone(text)))),
      ...remarks.map(text => h('li', { class: 'soft' }, sentence(inPageZone(text)))));
    this.isComplete = !warnings.length;
    this.showStatus(warnings.length > 0);
    this.draw();
    this.usage.show(data.namespaces ?? [], this.monitors.some(({ unlisted }) => unlisted > 0));
    await this.growth.update(data.activeTargets);
  }

  /** @param {boolean} hasWarnings */
  showStatus(hasWarnings) {
    const targets = this.monitors.flatMap(({ listed }) => listed);
    const up = countOf(targets, 'up');
    const problems = this.monitors.filter(monitor => ['critical', 'warning'].includes(levelOf(monitor))).length;
    let text = `${up.toLocaleString('en')} of ${count(targets.length, 'target')} up`;
    if (problems) text += `, ${count(problems, 'monitor')} with a problem`;
    let verdict = up && up === targets.length ? 'complete' : '';
    if (problems || hasWarnings) verdict = 'incomplete';
    this.page.showStatus(text, verdict);
  }

  draw() {
    const monitors = filtered(this.monitors, this.filter.value);
    const { critical = [], warning = [], good = [], quiet = [] } = Object.groupBy(monitors, levelOf);
    const nothing = this.monitors.length ? 'Nothing matches the filter.' : 'There is no ServiceMonitor, PodMonitor, Probe or ScrapeConfig.';
    replace(this.lists,
      monitors.length ? '' : h('p', { class: 'soft' }, nothing),
      monitors.some(({ listed }) => listed.some(isOfProbe)) ? this.aboutProbes() : '',
      this.section('Problems', [...critical, ...warning]),
      this.section('Scraped', good),
      this.section('Nothing to scrape', quiet));
    const metrics = monitors.flatMap(metricsOf);
    this.metrics.element.hidden = !metrics.length;
    this.metrics.show(metrics, { note: 'Each target reports only its largest metrics, so a sum may be too low.' });
  }

  save() {
    const rowsOf = monitor => monitor.listed.length ? monitor.listed.map(target => ({ monitor, target })) : [{ monitor }];
    const name = fileName('targets', { complete: this.isComplete });
    saveCSV({ name, columns: targetColumns }, filtered(this.monitors, this.filter.value).flatMap(rowsOf));
  }

  /** @returns {HTMLElement} */
  aboutProbes() {
    const link = h('a', { href: this.queryURL('probe_success') }, 'probe_success');
    return h('p', { class: 'soft' }, 'For a Probe, up and down describe the prober. The metric ', link, ' has the result for each site.');
  }

  /**
   * @param {string} title
   * @param {Monitor[]} monitors
   */
  section(title, monitors) {
    if (!monitors.length) return '';
    const { shown, more } = this.limit(title, monitors, someMonitors);
    return [h('h2', {}, title, h('small', {}, monitors.length)), h('ol', {}, shown.map(monitor => this.monitor(monitor))), more];
  }

  /**
   * @template T
   * @param {string} key identifies the list
   * @param {T[]} all
   * @param {number} some
   * @returns {{shown: T[], more: HTMLElement | ''}} the start of a list, and a button for the rest
   */
  limit(key, all, some) {
    if (all.length <= some || this.whole.has(key)) return { shown: all, more: '' };
    const onclick = () => {
      this.whole.add(key);
      this.draw();
    };
    return { shown: all.slice(0, some), more: h('button', { type: 'button', class: 'more', onclick }, `Show ${all.length - some} more`) };
  }

  /**
   * @param {Monitor} monitor
   * @returns {HTMLElement}
   */
  monitor(monitor) {
    const { title, kind, listed, unlisted, refused, reasons = [], notes = [] } = monitor;
    const failing = listed.filter(target => target.lastError || target.notes).slice(0, inView);
    const others = listed.filter(target => !failing.includes(target));
    let state = refused ? 'refused' : 'no targets';
    if (listed.length) {
      const share = `${countOf(listed, 'up')} of ${listed.length}`;
      const up = kind === 'Probe' ? `prober up for ${share}` : `${share} up`;
      state = `${up}, ${count(seriesOf(listed), 'series', 'series')}`;
    }
    if (unlisted) state = (listed.length ? `${state}, ` : '') + `${count(unlisted, 'target')} not listed`;
    return h('li', { class: levelOf(monitor) },
      h('span', { class: 'type' }, title, h('span', { class: 'message' }, kind === 'Builtin' ? 'Built in' : kind)),
      h('div', {},
        reasons.map(reason => h('p', {}, sentence(reason))),
        notes.map(note => h('p', { class: 'soft' }, sentence(note))),
        failing.map(target => this.target(target)),
        others.length ? this.details(monitor.scrapePool, count(others.length, failing.length ? 'other target' : 'target'), others) : ''),
      h('span', { class: 'since' }, state));
  }

  /**
   * @param {string} pool
   * @param {string} summary
   * @param {Target[]} targets
   * @returns {HTMLElement} a disclosure that stays open across refreshes. Its content is created when it opens.
   */
  details(pool, summary, targets) {
    const content = () => {
      const { shown, more } = this.limit(pool, targets, someTargets);
      return h('div', {}, shown.map(target => this.target(target)), more);
    };
    const ontoggle = ({ currentTarget: box }) => {
      this.open[box.open ? 'add' : 'delete'](pool);
      if (box.open && box.children.length === 1) box.append(content());
    };
    const open = this.open.has(pool);
    return h('details', { open, ontoggle }, h('summary', { 'data-key': pool }, summary), open && content());
  }

  /**
   * @param {Target} target
   * @returns {HTMLElement}
   */
  target(target) {
    const { health, lastError, lastScrape, lastScrapeDuration, scrapeInterval, scrapeUrl, series, notes = [] } = target;
    const pod = podOf(target);
    const key = `${target.scrapePool} ${scrapeUrl}`;
    const facts = [`every ${scrapeInterval}`];
    if (target.scrapedBy && target.scrapedBy !== target.discoveredLabels.__meta_kubernetes_pod_node_name) facts.push(`from ${target.scrapedBy}`);
    if (lastScrape) facts.push(`last at ${moment(Date.parse(lastScrape) / 1000, true)} in ${Math.ceil(lastScrapeDuration * 1000)} ms`);
    if (health === 'up') facts.push(count(series, 'series', 'series'));
    const state = health === 'unknown' && !lastError ? 'not scraped yet' : health;
    const history = this.queryURL(selector('up', [target], ['namespace', 'job', 'instance']));
    return h('div', { class: 'target' },
      isOfProbe(target) ? 'The prober for ' : '',
      pod.name ? h('a', { href: this.page.link('pod', pod.namespace, pod.name), 'data-key': key }, pod.name) : target.labels.instance,
      ' is ', h('span', { class: health === 'down' ? 'bad' : null }, state), lastError ? `: ${lastError}` : '',
      notes.map(note => h('p', { class: 'warm' }, sentence(note))),
      h('span', { class: 'message' }, h('code', {}, scrapeUrl), `, ${facts.join(', ')}. `,
        h('a', { href: history, 'data-key': `${key} up` }, 'History')));
  }

  /**
   * @param {Metric} row
   * @returns {HTMLElement}
   */
  metricLink({ metric, monitor }) {
    // A trusted target may set the namespace of its series, but rarely their job.
    const isConfined = monitor.listed.every(target => target.confined);
    return h('a', { href: this.queryURL(selector(metric, monitor.listed, isConfined ? ['namespace', 'job'] : ['job'])) }, metric);
  }

  /**
   * @param {string} query
   * @returns {string}
   */
  queryURL(query) {
    return write({ path: ['query'], time: this.page.state.time, options: { q: query } });
  }
}
