// @ts-check
// The alerts that fired in the page's time range.
import { distinguishingLabels } from './alertlabels.js';
import { node as agent, now, ownFailure } from './api.js';
import { csvButton, fileName, saveCSV } from './csv.js';
import { h, replace, sentence } from './dom.js';
import { fullName } from './events.js';
import { subjectPath } from './problems.js';
import { matchers, objectOf, plainWarning } from './promql.js';
import { alertPeriodColumns } from './records.js';
import { between, write } from './state.js';
import { timeAxis } from './timeaxis.js';
import { count, moment } from './units.js';

/**
 * @typedef {{from: number, to: number, silenced?: boolean, ongoing?: boolean}} Period in Unix seconds
 * @typedef {{labels: Labels, periods: Period[], listed: ListedAlert}} Fired
 * @typedef {{from: string, to?: string, state?: 'pending' | 'firing', silenced?: boolean}} ListedPeriod
 * @typedef {{labels: Labels, object?: ObjectRef, periods: ListedPeriod[]}} ListedAlert
 * @typedef {{name: string, error?: string, warnings?: string[], total: number, alerts: ListedAlert[]}} ReplayedRule
 */

/**
 * @typedef {object} Recorded The data of /api/v1/alerts/history.
 * @property {ListedAlert[]} alerts
 * @property {number} [total]
 * @property {boolean} [enabled]
 * @property {string} [begins]
 * @property {{from: string, to: string}[]} [unrecorded]
 * @property {{namespace?: string, until: string}[]} [cut]
 */

/** The most alerts that are fetched. */
const fetched = 500;

/** The most gaps that a sentence names. */
const namedGaps = 3;

/** A link to an alert shows this many seconds before it fired. */
const lead = 1800;

/** @param {string} text */
const parseTime = text => Date.parse(text) / 1000;

/**
 * @param {Time} time
 * @returns {{start: number, end: number}} in Unix seconds
 */
function rangeOf(time) {
  const end = time.end ?? Math.floor(now());
  return { start: end - time.seconds, end };
}

/**
 * @param {ListedPeriod[]} periods
 * @param {number} end of the time range
 * @returns {Period[]}
 */
const firingPeriods = (periods, end) =>
  periods
    .filter(({ state }) => state !== 'pending')
    .map(({ from, to, silenced }) => ({ from: parseTime(from), to: to ? parseTime(to) : end, silenced, ongoing: !to }));

/** @param {string[]} gaps */
function nameSome(gaps) {
  const more = gaps.length > namedGaps ? ` and ${gaps.length - namedGaps} more` : '';
  return gaps.slice(0, namedGaps).join(', ') + more;
}

/**
 * @param {Recorded} recorded
 * @returns {string[]} sentences on what it lacks
 */
function lacksOf({ alerts, total = 0, enabled, unrecorded, cut }) {
  if (!enabled) return ['Alerts are off, so none are recorded.'];
  const lacks = [];
  if (unrecorded) {
    const gaps = unrecorded.map(({ from, to }) => `from ${moment(parseTime(from))} to ${moment(parseTime(to))}`);
    lacks.push(`The record of past alerts is incomplete ${nameSome(gaps)}.`);
  }
  if (cut) {
    const gaps = cut.map(({ namespace, until }) => `${namespace ?? 'the cluster'} until ${moment(parseTime(until))}`);
    lacks.push(`There were too many alerts to keep those of ${nameSome(gaps)}.`);
  }
  if (total > alerts.length) lacks.push(`Only the latest ${alerts.length} of ${count(total, 'alert')} were read.`);
  return lacks;
}

/** @param {Period[]} periods */
function silenceNote(periods) {
  const silenced = periods.filter(period => period.silenced).length;
  return silenced > 0 && h('span', { class: 'soft' }, silenced < periods.length ? ', partly silenced' : ', silenced');
}

/**
 * A silence divides the time in which an alert fired, so not each period is a start.
 * @param {Period[]} periods
 * @returns {number[]} the times at which the alert began to fire, latest first
 */
const startsOf = periods =>
  periods
    .filter((period, i) => period.from !== periods[i - 1]?.to)
    .map(({ from }) => from)
    .reverse();

/** AlertHistory lists the recorded alerts. If the record is incomplete, it offers to replay the built-in rules. */
export class AlertHistory {
  some = 8;
  /** @type {Fired[]} */
  alerts = [];
  /** Sentences on what the list lacks. */
  lacks = /** @type {string[]} */ ([]);
  /** The start of all history in Unix seconds, or 0 if that precedes the time range. */
  begins = 0;
  /** @type {'recorded' | 'replaying' | 'replayed'} */
  source = 'recorded';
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
    this.range = rangeOf(page.state.time);
  }

  async update() {
    if (this.off) return;
    // The selection may have changed, even if the alerts have not.
    if (this.source !== 'recorded') return this.draw();
    this.range = rangeOf(this.page.state.time);
    try {
      await this.fetch();
    } catch (error) {
      this.begins = 0;
      this.lacks = [`The query for past alerts failed: ${ownFailure(error).message}`];
    }
    this.draw();
  }

  async fetch() {
    const { start, end } = this.range;
    const { namespace, ...others } = this.labels;
    const selector = matchers(others);
    /** @type {Prometheus<Recorded>} */
    const { data } = await this.page.get('alerts/history', {
      start,
      end,
      only_fired: true,
      limit: fetched,
      ...(namespace && { namespace }),
      ...(selector && { 'match[]': `{${selector}}` }),
    });
    this.alerts = data.alerts.map(listed => ({
      labels: listed.labels,
      periods: firingPeriods(listed.periods, end),
      listed,
    }));
    this.lacks = lacksOf(data);
    this.begins = data.begins ? parseTime(data.begins) : 0;
  }

  async replay() {
    const { start, end } = this.range;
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
        alerts.map(listed => ({
          labels: { ...listed.labels, alertname: name },
          periods: firingPeriods(listed.periods, end),
          listed,
        })),
      );
      const partial = data.rules.filter(rule => rule.error || rule.warnings || rule.total > rule.alerts.length);
      this.lacks = partial.length ? [`Not checked in full: ${partial.map(({ name }) => name).join(', ')}.`] : [];
      const reasons = new Set(partial.map(rule => rule.error ?? rule.warnings?.[0] ?? 'a rule has too many alerts'));
      this.lacks.push(...[...reasons].slice(0, 3).map(reason => sentence(plainWarning(reason))));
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
      .sort((a, b) => startsOf(b.periods)[0] - startsOf(a.periods)[0]);
    const labelTexts = distinguishingLabels(alerts);
    const fired = this.source === 'replayed' ? 'would have fired' : 'fired';
    const more = alerts.length - this.some;
    const showAll = () => {
      this.some = Infinity;
      this.draw();
    };
    const canRuleOut = this.begins < this.range.end && (!this.lacks.length || this.source === 'replayed');
    const timeText = this.begins > 0 ? 'the rest of this time range' : 'this time range';
    const notes = [
      this.begins > 0 && `Nothing is known about alerts before ${moment(this.begins)}.`,
      canRuleOut && !alerts.length && `${this.subject} ${fired} in ${timeText}.`,
      ...this.lacks,
    ].filter(Boolean);
    this.element.hidden = false;
    replace(
      this.element,
      alerts.length > 0 && [
        csvButton('past alerts', () => this.save(alerts)),
        h('h2', {}, `${count(alerts.length, 'alert')} ${fired} in this time range`),
        h('div', { class: 'scale', 'aria-hidden': 'true' }, timeAxis(this.range)),
        h(
          'ol',
          {},
          alerts.slice(0, this.some).map(alert => this.row(alert, labelTexts.get(alert.labels))),
        ),
      ],
      more > 0 && h('button', { type: 'button', class: 'more', onclick: showAll }, `Show ${more} more`),
      notes.length > 0 && h('p', { class: 'soft' }, notes.join(' '), ' ', this.lacks.length > 0 && this.replayButton()),
    );
  }

  /** @param {Fired[]} alerts */
  save(alerts) {
    const name = fileName(this.source === 'replayed' ? 'replayed-alerts' : 'past-alerts', {
      complete: !this.lacks.length,
    });
    const rows = alerts.flatMap(({ labels, listed: { object, periods } }) =>
      periods.map(period => ({ ...period, state: period.state ?? 'firing', labels, object })),
    );
    saveCSV({ name, columns: alertPeriodColumns }, rows);
  }

  replayButton() {
    if (this.source === 'replayed') return '';
    const text = this.source === 'replaying' ? 'Replaying…' : 'Replay the built-in rules';
    const onclick = () => this.source === 'recorded' && this.replay();
    return h('button', { type: 'button', 'data-key': 'replay', onclick }, text);
  }

  /**
   * @param {Fired} alert
   * @param {string} [labelText]
   */
  row({ labels, periods }, labelText) {
    const object = objectOf(labels);
    const starts = startsOf(periods);
    const [from] = starts;
    const { to, ongoing } = periods[periods.length - 1];
    const time = between(from - lead, Math.min(now(), to + lead / 6));
    const href = write({ path: viewOf(object), time, options: { alert: labels.alertname } });
    const earlier = starts.length > 1 ? `, and ${count(starts.length - 1, 'time')} before` : '';
    const when = ongoing ? `${moment(from)} to now` : `${moment(from)} to ${moment(to)}`;
    const subject = object.name ? fullName(object) : (object.namespace ?? 'The cluster');
    return h(
      'li',
      { class: labels.severity === 'critical' ? 'critical' : 'warning' },
      h('span', { class: 'type' }, h('a', { href }, labels.alertname)),
      h(
        'div',
        {},
        subject,
        silenceNote(periods),
        labelText && h('span', { class: 'message' }, labelText),
        this.strip(periods),
      ),
      h('span', { class: 'since' }, when + earlier),
    );
  }

  /** @param {Period[]} periods */
  strip(periods) {
    const { start, end } = this.range;
    /** @param {number} time */
    const share = time => 100 * Math.min(1, Math.max(0, (time - start) / (end - start)));
    const bars = periods.map(({ from, to, silenced }) => {
      const bar = h('i', silenced ? { class: 'silenced' } : {});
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
  return kind === 'Job' ? ['workload', namespace, kind, name] : (subjectPath(object) ?? []);
}
