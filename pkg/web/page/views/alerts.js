// @ts-check
// The alerts of a namespace or the cluster, with their charts, history, silences and rules.
import { AlertHistory } from '../alerthistory.js';
import { distinguishingLabels } from '../alertlabels.js';
import { APIError, ownFailure } from '../api.js';
import { kubectl } from '../commands.js';
import { csvButton, fileName, saveCSV } from '../csv.js';
import { h, replace, sentence } from '../dom.js';
import { AlertChart } from '../evidence.js';
import { alertsPath, noPodsIn, objectLink } from '../problems.js';
import { alertColumns, ruleColumns, silenceColumns } from '../records.js';
import { silenceCommand } from '../silencing.js';
import { write } from '../state.js';
import { count, duration, inPageZone, moment } from '../units.js';

/**
 * @typedef {object} Silence
 * @property {string} id
 * @property {ObjectRef} object The annotated object.
 * @property {string} [scope] "namespace" or "cluster", if it covers more than the object.
 * @property {string} [alert]
 * @property {string} [until] Absent if the silence is permanent.
 * @property {string} [reason]
 * @property {string} [error] Why the annotation is invalid.
 */

/** @typedef {{silences: Silence[], alertmanager?: boolean, alertmanagerDiffers?: boolean}} SilenceList */

/**
 * @typedef {object} Alert
 * @property {Labels} labels
 * @property {Labels} annotations
 * @property {'firing' | 'pending'} state
 * @property {string} activeAt When its condition began to hold.
 * @property {string} [firedAt]
 * @property {string} [keepFiringSince] Set while it fires only because of keep_firing_for.
 * @property {boolean} [recovered] The current states show that its fault is over.
 * @property {string} value
 * @property {ObjectRef} [object]
 * @property {string} [level] The rank of its severity.
 * @property {string} [held] Why it keeps its state without data.
 * @property {Pick<Silence, 'until' | 'reason'>} [silence]
 * @property {boolean} [noReceiver]
 */

/** @typedef {{alerts: Alert[], total?: number, enabled?: boolean, incomplete?: boolean}} AlertList */
/** @typedef {Rule & {file: string, group: string, key: string}} ListedRule */

/** The most alerts that are listed. */
const fetched = 500;

/** The number of alerts whose charts the option alert opens. */
const opened = 3;

/** The number of rows that a list has until "Show more" is clicked. */
const firstRows = 20;

/** The same for the list of all rules, which has room for the built-in ones. */
const firstRules = 100;

/** If more rules than this have the same note, they share a row, which names this many. */
const namedRules = 3;

/** @param {number} number */
const formatted = number => number.toLocaleString('en');

/** @param {Rule} rule */
function noteOf({ replacedBy, lastError, warning }) {
  if (replacedBy) return `The setting alerts.twins chooses ${replacedBy.join(' and ')} instead`;
  return inPageZone(lastError ?? warning ?? '');
}

/** @param {Rule} rule */
function statusOf({ replacedBy, missing, health, state }) {
  if (replacedBy) return 'replaced';
  if (missing) return 'lacks a metric';
  return { err: 'failing', unknown: 'not evaluated yet', ok: state ?? 'recording' }[health];
}

/**
 * @param {Rule} rule
 * @returns {string} the class of its row
 */
function toneOf(rule) {
  if (rule.replacedBy) return 'quiet';
  if (rule.health === 'err' && !rule.missing) return 'critical';
  return noteOf(rule) || rule.state === 'firing' ? 'warning' : 'quiet';
}

/** @param {Pick<Silence, 'until'>} silence */
const lasting = ({ until }) => (until ? `until ${moment(Date.parse(until) / 1000)}` : 'permanently');

/** @param {Alert} alert */
const keyOf = ({ labels }) => JSON.stringify(labels);

/**
 * @param {Alert} alert
 * @returns {string} the words before the text of an alert that still fires although its fault is not current, or ''
 */
function endOf({ recovered, keepFiringSince, held }) {
  if (recovered) return 'Recovered, but not resolved yet: ';
  return keepFiringSince && !held ? 'Not seen in the last evaluation, but not resolved yet: ' : '';
}

/** @param {Child} content */
const message = content => content && h('span', { class: 'message' }, content);

/**
 * Lists labels or annotations. Their authors are not trusted, so only an http or https URL becomes a link.
 * @param {Labels} all
 */
const pairs = all =>
  Object.entries(all).map(([name, value]) => {
    const isURL = /^https?:\/\/\S+$/i.test(value);
    return [h('dt', {}, name), h('dd', {}, isURL ? h('a', { href: value, rel: 'noopener noreferrer' }, value) : value)];
  });

/**
 * @param {string} title
 * @param {number} total
 * @param {HTMLElement} list
 */
const section = (title, total, list) => total > 0 && [h('h2', {}, title, h('small', {}, formatted(total))), list];

/**
 * The home page does not count alerts with the severity none, such as Watchdog, so they have their own section.
 * @param {Alert} alert
 */
function sectionOf({ state, silence, labels, level = labels.severity }) {
  if (state !== 'firing') return state;
  if (level === 'none') return 'harmless';
  return silence ? 'silenced' : state;
}

export class AlertsView {
  // The lists show the present, so they are refreshed even if the time range is fixed.
  live = true;
  isFirst = true;
  /** @type {Set<string>} the keys of the expanded details */
  open = new Set();
  /** @type {Set<string>} the keys of the lists that show all their rows */
  unlimited = new Set();
  /** @type {Map<string, AlertChart>} the charts of the expanded alerts, by their keys */
  charts = new Map();
  /** @type {ListedRule[]} */
  rules = [];
  lists = h('div');
  footer = h('div');

  /**
   * @param {Page} page
   * @param {string} [namespace]
   */
  constructor(page, namespace) {
    this.page = page;
    this.namespace = namespace;
    /** @type {Labels} */
    this.where = namespace ? { namespace } : {};
    this.history = new AlertHistory(page, this.where, { always: true });
    const all = h('a', { href: page.link(...alertsPath()) }, 'all namespaces');
    const title = h('h1', {}, 'Alerts', namespace && h('small', {}, `namespace ${namespace}; `, all));
    this.element = h('div', {}, title, h('div', { id: 'alerts' }, this.lists, this.history.element, this.footer));
  }

  async update() {
    await Promise.all([this.updateLists(), this.history.update()]);
    await Promise.all([...this.charts.values()].map(chart => chart.update()));
  }

  async updateLists() {
    const { page, where } = this;
    /** @type {Promise<Prometheus<AlertList>>} */
    const ofAlerts = page.get('alerts', { ...where, limit: fetched });
    /** @type {Promise<Prometheus<Rules>>} */
    const ofRules = page.get('rules', { ...where, exclude_alerts: true, charts: true });
    const [{ data, warnings = [] }, { data: rules }, silences] = await Promise.all([
      ofAlerts,
      ofRules,
      this.silences(),
    ]);
    if (!data.enabled) {
      page.showStatus('Alerts are off');
      const flag = h('code', {}, '--alerts');
      const value = h('code', {}, 'alerts.enabled');
      replace(
        this.lists,
        h('p', {}, "The aggregator's flag ", flag, ' turns alerts on, as does the Helm value ', value, '.'),
      );
      return;
    }
    this.rules = rules.groups.flatMap(({ name, file, rules: own }) =>
      own.map((rule, i) => ({ ...rule, file, group: name, key: JSON.stringify([file, name, i]) })),
    );
    this.showStatus(rules.loadErrors?.length ?? 0);
    if (data.incomplete) page.showStatus('Alerts may be missing', 'incomplete');
    this.showAlerts(data, silences);
    this.showRules(rules.loadErrors ?? [], warnings);
    if (this.namespace && !data.total) await this.checkNamespace(this.namespace);
  }

  /** @param {string} namespace */
  async checkNamespace(namespace) {
    try {
      /** @type {Schemas['Problems']} */
      const { noPods } = await this.page.get(`problem/${encodeURIComponent(namespace)}`, { limit: 1 });
      if (noPods) this.lists.append(noPodsIn(namespace));
    } catch (error) {
      this.lists.append(h('p', { class: 'soft' }, `The namespace could not be checked: ${ownFailure(error).message}`));
    }
  }

  /** @returns {Promise<SilenceList>} */
  async silences() {
    try {
      /** @type {Prometheus<SilenceList>} */
      const { data } = await this.page.get('silences', this.where);
      return data;
    } catch (error) {
      // During an update, an older aggregator may respond.
      if (error instanceof APIError && error.status === 404) return { silences: [] };
      throw error;
    }
  }

  /** @param {number} loadErrors */
  showStatus(loadErrors) {
    const { rules } = this;
    const evaluated = rules.filter(rule => rule.health === 'ok' && !rule.replacedBy);
    const replaced = rules.filter(rule => rule.replacedBy).length;
    const partial = evaluated.filter(rule => rule.warning).length;
    // A rule that lacks a metric is no fault, because some sources are off by default.
    const isFaulty = rules.some(rule => rule.health === 'err' && !rule.missing) || partial + loadErrors > 0;
    const parts = [
      `${formatted(evaluated.length)} of ${count(rules.length, 'rule')} evaluated`,
      replaced && `${formatted(replaced)} replaced by twins`,
      partial && `${formatted(partial)} with a warning`,
      loadErrors && `${count(loadErrors, 'source')} failed to load`,
    ];
    const verdict = evaluated.length + replaced === rules.length ? 'complete' : '';
    this.page.showStatus(parts.filter(Boolean).join(', '), isFaulty ? 'incomplete' : verdict);
  }

  /**
   * @param {AlertList} list
   * @param {SilenceList} silences
   */
  showAlerts({ alerts, total = 0, incomplete }, { silences, alertmanager, alertmanagerDiffers }) {
    const wanted = alerts.filter(({ labels }) => this.isFirst && labels.alertname === this.page.state.options.alert);
    for (const alert of wanted.slice(0, opened)) this.open.add(keyOf(alert));
    this.isFirst = false;
    const current = new Set(alerts.map(keyOf));
    for (const key of this.charts.keys()) if (!current.has(key)) this.charts.delete(key);

    const byState = Map.groupBy(alerts, sectionOf);
    const labelTexts = distinguishingLabels(alerts, ['severity']);
    /**
     * @param {string} title
     * @param {ReturnType<typeof sectionOf>} state
     */
    const alertSection = (title, state) => {
      const own = byState.get(state) ?? [];
      const lastOpen = own.findLastIndex(alert => this.open.has(keyOf(alert)));
      const limit = Math.max(firstRows, lastOpen + 1);
      const list = this.list(state, own, alert => this.alert(alert, labelTexts.get(alert.labels)), limit);
      return section(title, own.length, list);
    };
    const silenceList = this.list('silences', silences, silence => this.silence(silence));
    const name = fileName('alerts', { listed: alerts.length, total, complete: !incomplete });
    replace(
      this.lists,
      total > 0 && csvButton('alerts', () => saveCSV({ name, columns: alertColumns }, alerts)),
      !total && !incomplete && h('p', { class: 'soft' }, 'No alert is firing or pending.'),
      alertSection('Firing now', 'firing'),
      alertSection('Pending', 'pending'),
      alertSection('Firing, but silenced', 'silenced'),
      alertSection('Firing, but not a problem', 'harmless'),
      total > alerts.length &&
        h('p', { class: 'soft' }, `Not shown: ${count(total - alerts.length, 'further alert')}.`),
      silences.length > 0 &&
        csvButton('silences', () => saveCSV({ name: 'silences', columns: silenceColumns }, silences)),
      section('Silences', silences.length, silenceList),
      alertmanagerDiffers && h('p', { class: 'warm' }, 'Rollcall could not update all silences in Alertmanager.'),
      silences.length > 0 &&
        alertmanager &&
        !alertmanagerDiffers &&
        h('p', { class: 'soft' }, 'Alertmanager still notifies of silenced alerts.'),
    );
    if (wanted.length) this.lists.querySelector('details[open]')?.closest('li')?.scrollIntoView({ block: 'nearest' });
  }

  /**
   * @param {NonNullable<Rules['loadErrors']>} loadErrors
   * @param {string[]} warnings
   */
  showRules(loadErrors, warnings) {
    const { rules } = this;
    const failed = this.list('failed', loadErrors, ({ file, error, stale }) => {
      const text = h('div', {}, sentence(error), stale && ' The earlier rules are still in use.');
      return h('li', { class: 'critical' }, h('span', { class: 'type' }, file), text);
    });
    const broken = rules.filter(rule => rule.health === 'err');
    const partial = rules.filter(rule => rule.health === 'ok' && rule.warning);
    replace(
      this.footer,
      section('Failed to load', loadErrors.length, failed),
      section('Cannot be evaluated', broken.length, this.rulesByNote(broken, 'broken')),
      section('Evaluated with a warning', partial.length, this.rulesByNote(partial, 'partial')),
      this.details('rules', `All ${count(rules.length, 'rule')}`, () =>
        h(
          'div',
          {},
          h(
            'p',
            {},
            csvButton('rules', () => saveCSV({ name: 'rules', columns: ruleColumns }, rules)),
          ),
          this.list('all', rules, rule => this.rule(rule, 'all'), firstRules),
        ),
      ),
      warnings.map(warning => h('p', { class: 'soft' }, sentence(inPageZone(warning)))),
    );
  }

  /**
   * @template Item
   * @param {string} key
   * @param {Item[]} items
   * @param {(item: Item) => HTMLElement} row
   * @param {number} [limit]
   * @returns {HTMLElement} the first rows and a button for the others, which then stay across refreshes
   */
  list(key, items, row, limit = firstRows) {
    const box = h('div');
    const onclick = () => {
      this.unlimited.add(key);
      draw();
    };
    const draw = () => {
      const shown = this.unlimited.has(key) ? items : items.slice(0, limit);
      const more = items.length - shown.length;
      const attributes = { type: 'button', class: 'more', 'data-key': `more ${key}`, onclick };
      replace(box, h('ol', {}, shown.map(row)), more > 0 && h('button', attributes, `Show ${formatted(more)} more`));
    };
    draw();
    return box;
  }

  /**
   * @param {ListedRule[]} rules
   * @param {string} list
   * @returns {HTMLElement} a list that begins with the most frequent note
   */
  rulesByNote(rules, list) {
    const groups = [...Map.groupBy(rules, noteOf).values()];
    const rows = groups.flatMap(group => (group.length > namedRules ? [group] : group.map(rule => [rule])));
    rows.sort((a, b) => b.length - a.length);
    return this.list(list, rows, row => (row.length > 1 ? this.sharedNote(row, list) : this.rule(row[0], list)));
  }

  /**
   * @param {ListedRule[]} rules have the same note
   * @param {string} list
   */
  sharedNote(rules, list) {
    const note = noteOf(rules[0]);
    const key = `${list} ${note}`;
    const examples = [...new Set(rules.map(rule => rule.name))].slice(0, namedRules);
    const details = this.details(key, `Rules such as ${examples.join(', ')}`, () =>
      this.list(key, rules, rule => this.rule(rule, list, '')),
    );
    return h(
      'li',
      { class: toneOf(rules[0]) },
      h('span', { class: 'type' }, count(rules.length, 'rule')),
      h('div', {}, sentence(note), details),
    );
  }

  /**
   * @param {string} key
   * @param {string} summary
   * @param {() => HTMLElement} content is called when the disclosure opens
   * @returns {HTMLElement} a disclosure that stays open across refreshes
   */
  details(key, summary, content) {
    const open = this.open.has(key);
    const ontoggle = () => {
      if (box.open === this.open.has(key)) return;
      if (box.open) this.open.add(key);
      else this.open.delete(key);
      this.charts.delete(key);
      box.replaceChildren(title, ...(box.open ? [content()] : []));
      title.focus({ preventScroll: true });
      this.charts
        .get(key)
        ?.update()
        .catch(() => {}); // The next refresh shows a failure.
    };
    const title = h('summary', { 'data-key': key }, summary);
    const box = h('details', { open, ontoggle }, title, open && content());
    return box;
  }

  /**
   * @param {Alert} alert
   * @param {string} [labelText]
   */
  alert(alert, labelText) {
    const {
      labels,
      annotations,
      object = {},
      activeAt,
      firedAt = activeAt,
      level = labels.severity,
      held,
      silence,
    } = alert;
    const link = objectLink(this.page, object, this.namespace);
    const text = annotations.description ?? annotations.message ?? annotations.summary;
    const end = endOf(alert);
    const note = alert.state === 'pending' ? annotations.evaluation_note : undefined;
    let tone = level === 'critical' ? 'critical' : 'warning';
    if (silence || alert.recovered || level === 'none' || level === 'info') tone = 'quiet';
    const body = h(
      'div',
      {},
      end && h('b', {}, end),
      link,
      link && text && ': ',
      text,
      message(labelText),
      message(note && inPageZone(note)),
      !alert.recovered && message(annotations.action),
      silence && message(`Silenced ${lasting(silence)}${silence.reason ? `: ${silence.reason}` : '.'}`),
      alert.noReceiver && h('span', { class: 'message warm' }, 'No receiver gets this alert.'),
      !end && message(held && `The alert keeps its state: ${inPageZone(held)}`),
      this.details(keyOf(alert), 'Chart, labels and silencing', () => this.alertDetails(alert)),
    );
    return h(
      'li',
      { class: tone },
      h('span', { class: 'type' }, labels.alertname, message(labels.severity)),
      body,
      h('span', { class: 'since' }, `since ${moment(Date.parse(firedAt) / 1000)}`),
    );
  }

  /** @param {Alert} alert */
  alertDetails(alert) {
    const { labels, annotations, object = {}, silence } = alert;
    const key = keyOf(alert);
    const chart = this.ruleOf(labels)?.chart;
    if (chart && !this.charts.has(key)) this.charts.set(key, new AlertChart(this.page, chart, object, labels));
    const value = String(Number(alert.value.replace('Inf', 'Infinity')));
    return h(
      'div',
      {},
      this.charts.get(key)?.element,
      !silence && silenceCommand(alert),
      h('dl', { class: 'facts' }, pairs(labels), pairs(annotations), pairs({ value })),
    );
  }

  /**
   * Several rules may have one name, and differ in their labels.
   * @param {Labels} labels those of an alert
   */
  ruleOf(labels) {
    const named = this.rules.filter(rule => rule.name === labels.alertname && rule.state && rule.state !== 'inactive');
    /** @param {Rule} rule */
    const hasLabels = rule => Object.entries(rule.labels ?? {}).every(([name, value]) => labels[name] === value);
    return named.find(hasLabels) ?? named[0];
  }

  /** @param {Silence} silence */
  silence(silence) {
    const { id, object, scope, alert = 'All alerts', reason, error } = silence;
    let covered = objectLink(this.page, object, this.namespace);
    if (scope === 'cluster') covered = 'The whole cluster';
    else if (scope === 'namespace' || object.kind === 'Namespace')
      covered = `Namespace ${object.namespace ?? object.name}`;
    const end = kubectl('rollcall', 'silence', 'end', id, ...(object.namespace ? ['-n', object.namespace] : []));
    return h(
      'li',
      { class: error ? 'warning' : 'quiet' },
      h('span', { class: 'type' }, error ? 'Invalid' : alert),
      h('div', {}, covered, ': ', error ? sentence(error) : reason, end),
      !error && h('span', { class: 'since' }, lasting(silence)),
    );
  }

  /**
   * @param {ListedRule} rule
   * @param {string} list distinguishes the lists in which it appears
   * @param {string} [note]
   */
  rule(rule, list, note = noteOf(rule)) {
    const { key, name, file, query, duration: wait } = rule;
    const origin = file === 'builtin' ? 'Built-in rule' : `Rule from ${file}`;
    const href = write({ path: ['query'], time: this.page.state.time, options: { q: query } });
    const details = this.details(list + key, wait ? `${origin}, fires after ${duration(wait)}` : origin, () =>
      h('p', {}, h('code', {}, query), ' ', h('a', { href }, 'Run')),
    );
    return h(
      'li',
      { class: toneOf(rule) },
      h('span', { class: 'type' }, name),
      h('div', {}, note && sentence(note), details),
      h('span', { class: 'since' }, statusOf(rule)),
    );
  }
}
