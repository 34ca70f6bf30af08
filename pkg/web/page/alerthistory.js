// @ts-check
// The alerts that fired in the page's time range.
import { node as agent, now, ownFailure } from './api.js';
import { h, replace, sentence } from './dom.js';
import { fullName, pathOf } from './events.js';
import { stepsOf } from './history.js';
import { matchers, objectOf, plainWarning } from './promql.js';
import { between, write } from './state.js';
import { count, moment } from './units.js';

/**
 * @typedef {{from: number, to: number}} Period in Unix seconds
 * @typedef {{labels: Labels, periods: Period[]}} Fired
 * @typedef {{labels: Labels, periods: {from: string, to?: string}[]}} ReplayedAlert
 * @typedef {{name: string, error?: string, warnings?: string[], total: number, alerts: ReplayedAlert[]}} ReplayedRule
 */

/** The steps of the time range, and the most alerts that are fetched. */
const points = 300;
const fetched = 500;

const unrecorded =
  'The record of past alerts is incomplete, because an aggregator keeps it only from its start, for up to a day.';

/** A link to an alert shows this many seconds before it fired. */
const lead = 1800;

/**
 * @param {Sample[]} samples each covers the step that it ends
 * @param {number} step
 */
function periodsOf(samples, step) {
  /** @type {Period[]} */
  const periods = [];
  for (const [time] of samples) {
    const last = periods.at(-1);
    if (last?.to === time - step) last.to = time;
    else periods.push({ from: time - step, to: time });
  }
  return periods;
}

/** @param {string} text */
const parseTime = text => Date.parse(text) / 1000;

/**
 * AlertHistory lists what an aggregator has recorded, which is a day at most. For other times, it offers to replay the
 * built-in rules.
 */
export class AlertHistory {
  some = 8;
  /** @type {Fired[]} */
  alerts = [];
  /** Sentences on what the list lacks. */
  lacks = /** @type {string[]} */ ([]);
  /** @type {'recorded' | 'replaying' | 'replayed'} */
  source = 'recorded';
  /** The last step that was fetched. */
  last = 0;
  element = h('section', { id: 'alert-history', hidden: true });

  /**
   * @param {Page} page
   * @param {Labels} labels those that the alerts must have
   * @param {{belongs?: (labels: Labels) => boolean, about?: string, always?: boolean}} [config] belongs selects among these
   *   alerts, and about describes the selection. Unless always is set, a live range has no history, because its list of problems has the firing alerts.
   */
  constructor(page, labels, { belongs = () => true, about = '', always = false } = {}) {
    this.page = page;
    this.labels = labels;
    this.belongs = belongs;
    this.subject = about ? `No alert about ${about}` : 'No alert';
    this.off = Boolean(agent) || !(always || page.state.time.end);
    this.steps = stepsOf(page.state.time, points);
  }

  async update() {
    const steps = stepsOf(this.page.state.time, points);
    if (this.off) return;
    // The selection may have changed, even if the alerts have not.
    if (this.source !== 'recorded' || steps.last === this.last) return this.draw();
    this.steps = steps;
    try {
      await this.fetch();
      this.last = steps.last;
    } catch (error) {
      this.lacks = [`The query for past alerts failed: ${ownFailure(error).message}`];
    }
    this.draw();
  }

  async fetch() {
    const { page } = this;
    const { first: start, last: end, step } = this.steps;
    const { namespace } = this.labels;
    /** @type {Prometheus<{enabled?: boolean}>} */
    const current = await page.get('alerts', { limit: 1, ...(namespace && { namespace }) });
    if (!current.data.enabled) {
      this.lacks = ['Alerts are off, so none are recorded.'];
      return;
    }
    const query = `max_over_time(ALERTS{alertstate="firing", ${matchers(this.labels)}}[${step}s])`;
    /** @type {Prometheus<{result: Series[]}>} */
    const { data, warnings = [] } = await page.get('query_range', { query, start, end, step, limit: fetched });
    this.alerts = data.result.map(({ metric, values }) => ({ labels: metric, periods: periodsOf(values, step) }));
    this.lacks = warnings.map(warning =>
      warning.includes('metric ALERTS') ? unrecorded : sentence(plainWarning(warning)),
    );
  }

  async replay() {
    const { first: start, last: end } = this.steps;
    const { namespace } = this.labels;
    this.source = 'replaying';
    this.draw();
    try {
      /** @type {Prometheus<{rules: ReplayedRule[]}>} */
      const { data } = await this.page.get('rules/replay', {
        builtin: true,
        start,
        end,
        ...(namespace && { namespace }),
      });
      this.alerts = data.rules.flatMap(({ name, alerts }) =>
        alerts.map(({ labels, periods }) => ({
          labels: { ...labels, alertname: name },
          periods: periods.map(({ from, to }) => ({ from: parseTime(from), to: to ? parseTime(to) : end })),
        })),
      );
      const partial = data.rules.filter(rule => rule.error || rule.warnings || rule.total > rule.alerts.length);
      this.lacks = partial.length ? [`Not checked in full: ${partial.map(({ name }) => name).join(', ')}.`] : [];
      this.source = 'replayed';
    } catch (error) {
      this.lacks = [`The replay failed: ${error instanceof Error ? error.message : error}`];
      this.source = 'recorded';
    }
    this.draw();
  }

  draw() {
    const required = Object.entries(this.labels);
    const alerts = this.alerts
      .filter(({ labels }) => labels.severity !== 'none' && required.every(([name, value]) => labels[name] === value))
      .filter(({ labels }) => this.belongs(labels))
      .sort((a, b) => b.periods[0].from - a.periods[0].from);
    const fired = this.source === 'replayed' ? 'would have fired' : 'fired';
    const more = alerts.length - this.some;
    const showAll = () => {
      this.some = Infinity;
      this.draw();
    };
    const isQuiet = !alerts.length && (!this.lacks.length || this.source === 'replayed');
    const notes = [isQuiet && `${this.subject} ${fired} in this time range.`, ...this.lacks].filter(Boolean);
    this.element.hidden = false;
    replace(
      this.element,
      alerts.length > 0 && [
        h('h2', {}, `${count(alerts.length, 'alert')} ${fired} in this time range`),
        h(
          'ol',
          {},
          alerts.slice(0, this.some).map(alert => this.row(alert)),
        ),
      ],
      more > 0 && h('button', { type: 'button', class: 'more', onclick: showAll }, `Show ${more} more`),
      notes.length > 0 && h('p', { class: 'soft' }, notes.join(' '), ' ', this.lacks.length > 0 && this.replayButton()),
    );
  }

  replayButton() {
    if (this.source === 'replayed') return '';
    const text = this.source === 'replaying' ? 'Replaying…' : 'Replay the built-in rules';
    const onclick = () => this.source === 'recorded' && this.replay();
    return h('button', { type: 'button', 'data-key': 'replay', onclick }, text);
  }

  /** @param {Fired} alert */
  row({ labels, periods }) {
    const object = objectOf(labels);
    const { from, to } = periods[periods.length - 1];
    const time = between(from - lead, Math.min(now(), to + lead / 6));
    const href = write({ path: viewOf(object), time, options: { alert: labels.alertname } });
    const earlier = periods.length > 1 ? `, and ${count(periods.length - 1, 'time')} before` : '';
    return h(
      'li',
      { class: labels.severity === 'critical' ? 'critical' : 'warning' },
      h('span', { class: 'type' }, h('a', { href }, labels.alertname)),
      h('div', {}, object.name ? fullName(object) : (object.namespace ?? 'The cluster'), this.strip(periods)),
      h('span', { class: 'since' }, `${moment(from)} to ${moment(to)}${earlier}`),
    );
  }

  /** @param {Period[]} periods */
  strip(periods) {
    const { first, last } = this.steps;
    /** @param {number} time */
    const share = time => 100 * Math.min(1, Math.max(0, (time - first) / (last - first)));
    const bars = periods.map(({ from, to }) => {
      const bar = h('i');
      bar.style.left = `${share(from)}%`;
      bar.style.width = `${share(to) - share(from)}%`;
      return bar;
    });
    return h('span', { class: 'strip' }, bars);
  }
}

/**
 * @param {ObjectRef} object
 * @returns {string[]} the path of the view that shows it
 */
function viewOf(object) {
  const { kind, namespace = '', name = '' } = object;
  return kind === 'Job' ? ['workload', namespace, kind, name] : (pathOf(object) ?? []);
}
