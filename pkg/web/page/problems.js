// @ts-check
// A list of what is wrong now.
import { node as agent, now, ownFailure } from './api.js';
import { noProblems } from './coverage.js';
import { csvButton, fileName, saveCSV } from './csv.js';
import { h, replace, sentence } from './dom.js';
import { fullName, pathOf, workloadPath } from './events.js';
import { unbroken } from './figures.js';
import { estimate } from './growth.js';
import { isWorkload } from './promql.js';
import { problemColumns } from './records.js';
import { write } from './state.js';
import { failedPart } from './status.js';
import { count, inPageZone, moment } from './units.js';
import { warning } from './warnings.js';

/** @type {Record<string, string>} */
const labels = {
  api_server_down: 'API server down',
  cut_off: 'Cut off',
  api_server_flapping: 'API server flapping',
  writes_refused: 'Writes refused',
  controllers_stalled: 'Controllers stalled',
  scheduler_stalled: 'Scheduler stalled',
  watch_failing: 'Watch failing',
  crash_loop: 'Crash loop',
  no_ready_pod: 'No ready pod',
  failing_requests: 'Failing requests',
  bad_rollout: 'Bad rollout',
  oom_kill: 'OOM kill',
  cannot_start: 'Cannot start',
  pending: 'Pending',
  pods_refused: 'Pods refused',
  cronjob_overdue: 'CronJob overdue',
  autoscaler_failing: 'Autoscaler failing',
  autoscaler_at_maximum: 'Autoscaler at maximum',
  near_memory_limit: 'Near memory limit',
  memory_leak: 'Memory leak',
  throttled: 'CPU throttled',
  volume_full: 'Volume full',
  node_hot: 'Hot node',
  node_missing: 'Node missing',
  node_not_ready: 'Node not ready',
  node_flapping: 'Node flapping',
  retention: 'Retention',
  alert: 'Alert',
};

/** @param {string} type */
export const problemLabel = type => labels[type] ?? type;

/** The details of these types have figures with units. */
const withFigures = ['bad_rollout', 'failing_requests'];

const mainChecksFailed = 'The main checks could not run, so there may be problems.';

/**
 * Reports whether the states of pods could not be checked.
 * @param {{types: string[]}} unchecked
 */
const isMainCheck = ({ types }) => types.includes('crash_loop');

/** Paces the refreshes of a large cluster. */
const nodesPerSecond = 100;

/** A time range that ended within this many seconds has all current problems, as that of a copied link does. */
const recent = 3600;

/** @param {string} [namespace] */
export const alertsPath = namespace => (namespace ? ['alerts', namespace] : ['alerts']);

/**
 * @param {ObjectRef} object that of a problem or an alert
 * @returns {string[] | null} the path of the view that is closest to it
 */
export function subjectPath(object) {
  const { kind = '', namespace = '', name = '' } = object;
  return isWorkload(object) ? ['workload', namespace, kind, name] : pathOf(object);
}

/**
 * @param {Page} page
 * @param {ObjectRef} object that of a problem or an alert
 * @param {string} [within] the namespace that the view shows
 * @returns {Child} a link to the view that is closest to the object, or '' if there is no object
 */
export function objectLink(page, object, within) {
  const path = subjectPath(object);
  let name = object.namespace;
  if (object.name) name = within ? object.name : fullName(object);
  return name ? h('a', { href: path && page.link(...path) }, name) : '';
}

/** Problems lists the current problems of the cluster or of an object, worst first. It is hidden on an agent. */
export class Problems {
  some = 10;
  /** The number of problems with details. The others have only their type and their object. */
  detailed = Infinity;
  off = Boolean(agent);
  /** The earliest time of the next query, and the time of the last response, in Unix seconds. */
  due = 0;
  asOf = 0;
  /** Why the last query failed. */
  failure = '';
  /** @type {Schemas['Problems'] | undefined} */
  response;
  /** @type {Problem[]} those of the response that concern the time range */
  listed = [];
  element = h('section', { id: 'problems', 'aria-label': 'Current problems', hidden: true });

  /**
   * @param {Page} page
   * @param {{namespace?: string, node?: string, pod?: string, workload?: string}} [selection] workload is Kind/name.
   */
  constructor(page, { namespace, ...object } = {}) {
    this.page = page;
    this.namespace = namespace;
    this.object = object;
  }

  /**
   * The coverage of the present says nothing about a fixed time range, so it is reported only for a live one.
   * @param {Reporter} report
   */
  async update(report) {
    if (this.off || now() < this.due) return;
    const isLive = !this.page.state.time.end;
    const path = this.namespace ? `problem/${encodeURIComponent(this.namespace)}` : 'problem';
    try {
      /** @type {Schemas['Problems']} */
      const response = await this.page.get(path, this.object);
      this.response = response;
      this.failure = '';
      this.asOf = now();
      this.due = now() + response.coverage.expected / nodesPerSecond;
      if (isLive) report('problems', response.coverage);
    } catch (error) {
      this.failure = error instanceof Error ? error.message : String(error);
      const { status } = ownFailure(error);
      this.off = !this.response && [403, 404].includes(status);
      if (isLive && !this.off) report('problems', failedPart);
    } finally {
      this.draw();
    }
  }

  draw() {
    const { response, failure } = this;
    const { end = Infinity } = this.page.state.time;
    const isPast = end < now() - recent;
    const listed = response?.problems.filter(({ since = Infinity }) => !isPast || since <= end) ?? [];
    this.listed = listed;
    // Without a problem, the list of an object is worth a line only if some checks could not be made.
    const isOfObject = Object.keys(this.object).length > 0;
    const isOptional = isPast ? !response?.noPods : isOfObject && !response?.unchecked;
    this.element.hidden = this.off || (isOptional && !listed.length && !failure);
    replace(
      this.element,
      response && (isPast && !response.noPods ? this.lasting(listed) : this.current(response)),
      failure && h('p', { class: 'bad' }, `The query for problems failed: ${failure}`),
    );
  }

  /**
   * @param {string} verdict that of the selected workload in the time range
   * @returns {string} the verdict without the first sentences, if the list shows those as a problem
   */
  withoutShown(verdict) {
    const { end = Infinity } = this.page.state.time;
    const shown = this.listed.slice(0, this.some);
    // The verdict of a time range that ends before the problem began is on another rollout.
    const problem = shown.find(({ type, since = 0 }) => type === 'bad_rollout' && since <= end);
    if (!problem) return verdict;
    const repeated = problem.detail.split('. ');
    const sentences = verdict.split('. ');
    // Only the conclusions are compared, because the figures after them are computed at different times.
    if (sentences[0] !== repeated[0]) return verdict;
    return sentences.slice(repeated.length).join('. ');
  }

  /** @param {Problem[]} problems those that began before the end of a past time range */
  lasting(problems) {
    const title = `${count(problems.length, 'problem')} from that time ${problems.length > 1 ? 'are' : 'is'} still open`;
    return problems.length > 0 && this.list(title, problems, problems.length);
  }

  /**
   * @param {Schemas['Problems']} response
   * @returns {Child}
   */
  current({ problems, total, unchecked = [], alerting, noPods, coverage }) {
    const when = this.failure || this.page.state.time.end ? `at ${moment(this.asOf, true)}` : 'now';
    const unlisted = total - problems.length;
    let content;
    if (total) content = this.list(`${count(total, 'problem')} ${when}`, problems, total);
    else if (noPods) content = noPodsIn(this.namespace);
    else if (unchecked.some(isMainCheck)) content = warning(mainChecksFailed);
    else content = h('p', { class: 'soft' }, noProblems(coverage, unchecked.some(hasFailed), when));
    return [
      content,
      unlisted > 0 && problems.length <= this.some && soft(`Not shown: ${count(unlisted, 'lesser problem')}.`),
      alerting && !Object.keys(this.object).length && this.alerts(alerting),
      unchecked.map(notChecked),
    ];
  }

  /**
   * @param {string} title
   * @param {Problem[]} problems
   * @param {number} total
   */
  list(title, problems, total) {
    const more = problems.length - this.some;
    const isShortened = problems.length > Math.min(this.some, this.detailed);
    const name = fileName('problems', { listed: problems.length, total, complete: this.response?.coverage.complete });
    const onclick = () => {
      this.some = Infinity;
      this.detailed = Infinity;
      this.draw();
    };
    const rows = problems
      .slice(0, this.some)
      .map((problem, i) => (i < this.detailed ? this.row(problem) : this.brief(problem)));
    const text = more > 0 ? `Show ${more} more` : 'Show details';
    return [
      csvButton('problems', () => saveCSV({ name, columns: problemColumns }, problems)),
      h('h2', {}, title, total > 1 && severities(problems, total)),
      h(
        'ol',
        {},
        rows,
        isShortened && h('li', { class: 'brief' }, h('button', { type: 'button', class: 'more', onclick }, text)),
      ),
    ];
  }

  /** @param {Problem} problem */
  brief(problem) {
    const { type, severity, detail } = problem;
    const attributes = { 'data-type': type, class: `brief ${severity}`, title: detail };
    const subject = [type === 'alert' && problem.alerts?.map(name => `${name} `), this.link(problem)];
    return h('li', attributes, typeOf(problem), ' ', subject, problem.count > 1 && ` and ${problem.count - 1} more`);
  }

  /** @param {NonNullable<Schemas['Problems']['alerting']>} alerting */
  alerts({ firing, silenced, pending, notEvaluated, loadErrors }) {
    return soft([
      h('a', { href: this.page.link(...alertsPath(this.namespace)), 'data-key': 'alerts' }, 'Alerts'),
      `: ${firing} firing${silenced ? ` (${silenced} silenced)` : ''}, ${pending} pending.`,
      notEvaluated ? ` ${count(notEvaluated, 'rule')} cannot be evaluated.` : '',
      loadErrors ? ` ${count(loadErrors, 'source')} of rules failed to load.` : '',
    ]);
  }

  /**
   * @param {Problem} problem
   * @returns {Child} a link to its object. That of a rollout has a time range with both revisions.
   */
  link(problem) {
    const link = objectLink(this.page, problem, this.namespace);
    const path = subjectPath(problem);
    if (problem.type === 'bad_rollout' && problem.since && path && link instanceof Element) {
      const hours = Math.ceil((now() - problem.since) / 3600) + 1;
      link.setAttribute('href', write({ path, time: { range: `${hours}h`, seconds: hours * 3600 } }));
    }
    return link;
  }

  /** @param {Problem} problem */
  row(problem) {
    const { type, severity, since, detail, message, fullAt, effects = [], alerts = [] } = problem;
    const subject = [this.link(problem), this.others(problem)].filter(Boolean);
    const text = h(
      'div',
      {},
      subject.length > 0 && [subject, ': '],
      [type, ...effects].some(one => withFigures.includes(one)) ? unbroken(detail) : detail,
      fullAt ? ` That is at about ${estimate(fullAt)}.` : '',
      alerts.map(name => [' ', this.firing(name, problem.namespace)]),
      message && h('span', { class: 'message' }, message),
    );
    return h(
      'li',
      { 'data-type': type, class: severity },
      typeOf(problem),
      text,
      since ? h('span', { class: 'since' }, `${type === 'oom_kill' ? 'last at' : 'since'} ${moment(since)}`) : '',
    );
  }

  /**
   * @param {Problem} problem
   * @returns {Child} a phrase on the other objects that have it
   */
  others(problem) {
    const { type, workload, name, namespace } = problem;
    const more = problem.count - 1;
    if (more < 1) return '';
    if (type === 'alert') return `${name || namespace ? ' and ' : ''}${more} more`;
    if (!workload) return ` and ${count(more, 'other node')}`;
    const link = h('a', { href: this.page.link(...workloadPath(problem)) }, workload.name);
    return [` and ${count(more, 'other pod')} of `, link];
  }

  /**
   * @param {string} alert
   * @param {string} [namespace]
   */
  firing(alert, namespace) {
    const href = write({ path: alertsPath(namespace), time: this.page.state.time, options: { alert } });
    return h('a', { class: 'firing', href }, h('span', { class: 'unseen' }, 'Firing alert '), alert);
  }
}

/** @param {Problem} problem */
const typeOf = ({ type, severity }) =>
  h('span', { class: 'type' }, problemLabel(type), h('span', { class: 'unseen' }, `, ${severity}`));

/**
 * Counts the problems of each severity, which also explains their symbols.
 * @param {Problem[]} worst the first problems of the list
 * @param {number} total
 */
function severities(worst, total) {
  const critical = worst.filter(({ severity }) => severity === 'critical').length;
  const mayBeMore = critical === worst.length && total > critical;
  const warnings = mayBeMore ? 0 : total - critical;
  /** @type {(severity: string, text: string) => Child} */
  const part = (severity, text) => [' ', h('small', { class: severity }, h('span', { class: 'type' }, text))];
  return [
    critical > 0 && part('critical', `${mayBeMore ? 'at least ' : ''}${critical} critical`),
    warnings > 0 && part('warning', count(warnings, 'warning')),
  ];
}

/** @param {Child} content */
const soft = content => h('p', { class: 'soft' }, content);

/**
 * @param {{off?: boolean}} unchecked
 * @returns {boolean} whether a check is incomplete although it is on
 */
export const hasFailed = ({ off }) => !off;

/** @param {{types: string[], why: string, off?: boolean}} unchecked */
export function notChecked({ types, why, off }) {
  const lead = off ? 'An optional check is off' : 'Not fully checked';
  return soft(`${lead}: ${types.map(problemLabel).join(', ')}. ${sentence(inPageZone(why))}`);
}

/** @param {string} [namespace] */
export const noPodsIn = namespace =>
  h(
    'p',
    { class: 'warm' },
    `The namespace ${namespace} has no pods now. If it had none in this time range either, check its name.`,
  );
