// A list of what is wrong now.
import { APIError, TokenError, node as agent, now } from './api.js';
import { noProblems } from './coverage.js';
import { h, replace } from './dom.js';
import { fullName, pathOf, workloadPath } from './events.js';
import { count, moment } from './units.js';

const labels = {
  crash_loop: 'Crash loop', oom_kill: 'OOM kill', cannot_start: 'Cannot start', pending: 'Pending', near_memory_limit: 'Near memory limit',
  throttled: 'CPU throttled', volume_full: 'Volume full', node_hot: 'Hot node', node_missing: 'Node missing', node_not_ready: 'Node not ready', alert: 'Alert',
  retention: 'Retention',
};
const label = type => labels[type] ?? type;

// alertsPath returns the path of the alerts of a namespace or the cluster.
export const alertsPath = namespace => namespace ? ['alerts', namespace] : ['alerts'];

// objectLink returns a link to the object of a problem or an alert, or '' if it
// has none. within is the namespace that the view shows.
export function objectLink(page, object, within) {
  const path = pathOf(object), name = !object.name ? object.namespace : within ? object.name : fullName(object);
  return name ? h('a', { href: path && page.link(...path) }, name) : '';
}

// nodesPerSecond paces the refreshes of a large cluster.
const nodesPerSecond = 100;

// Problems lists the current problems of a namespace or the cluster, worst
// first. It is hidden on an agent, and for a time range in the past.
export class Problems {
  some = 8;

  constructor(page, namespace) {
    Object.assign(this, { page, namespace, off: Boolean(agent || page.state.time.start) });
    this.element = h('section', { id: 'problems', 'aria-label': 'Current problems', hidden: true });
  }

  // update does not throw if the query fails, so that the rest of a view still
  // appears.
  async update(report) {
    if (this.off || now() < this.due) return;
    try {
      this.response = await this.page.get(this.namespace ? `problem/${encodeURIComponent(this.namespace)}` : 'problem', {});
    } catch (error) {
      if (!(error instanceof APIError) || error instanceof TokenError) throw error;
      this.element.hidden = this.off = error.status === 404;
      this.element.replaceChildren(h('p', { class: 'bad' }, `The query for problems failed: ${error.message}`));
      return;
    }
    this.due = now() + this.response.coverage.expected / nodesPerSecond;
    report('problems', this.response.coverage);
    this.draw();
  }

  draw() {
    const { problems, total, unchecked = [], alerting, coverage } = this.response, shown = problems.slice(0, this.some);
    const more = problems.length - shown.length, unlisted = total - problems.length;
    this.element.hidden = false;
    replace(this.element,
      total ? [h('h2', {}, `${count(total, 'problem')} now`), h('ol', {}, shown.map(problem => this.row(problem)))]
        : h('p', { class: 'soft' }, noProblems(coverage, unchecked.length > 0)),
      more ? h('button', { type: 'button', class: 'more', onclick: () => { this.some = Infinity; this.draw(); } }, `Show ${more} more`) : '',
      !more && unlisted ? h('p', { class: 'soft' }, `Not shown: ${count(unlisted, 'lesser problem')}.`) : '',
      alerting ? this.alerts(alerting) : '',
      unchecked.map(({ types, why }) => h('p', { class: 'soft' }, `Not checked: ${types.map(label).join(', ')}. ${why[0].toUpperCase()}${why.slice(1).replace(/\.?$/, '.')}`)));
  }

  alerts({ firing, silenced, pending, notEvaluated, loadErrors }) {
    const ofThese = silenced ? ` (${silenced} silenced)` : '';
    return h('p', { class: 'soft' }, h('a', { href: this.page.link(...alertsPath(this.namespace)), 'data-key': 'alerts' }, 'Alerts'), `: ${firing} firing${ofThese}, ${pending} pending.`,
      notEvaluated ? ` ${count(notEvaluated, 'rule')} cannot be evaluated.` : '', loadErrors ? ` ${count(loadErrors, 'source')} of rules failed to load.` : '');
  }

  row(problem) {
    const { page } = this, { type, severity, count: pods = 1, workload, since, detail, message, alerts = [] } = problem;
    const link = objectLink(page, problem, this.namespace), others = pods > 1 && type !== 'alert';
    return h('li', { 'data-type': type, class: severity },
      h('span', { class: 'type' }, label(type), h('span', { class: 'unseen' }, `, ${severity}`)),
      h('div', {}, link,
        others && workload ? [` and ${count(pods - 1, 'other pod')} of `, h('a', { href: page.link(...workloadPath(problem)) }, workload.name)] : '',
        others && !workload ? ` and ${count(pods - 1, 'other node')}` : '',
        pods > 1 && !others ? `${link && ' and '}${pods - 1} more` : '', link || pods > 1 ? ': ' : '', detail,
        alerts.map(name => [' ', h('a', { class: 'firing', href: page.link(...alertsPath(this.namespace)) }, h('span', { class: 'unseen' }, 'Firing alert '), name)]),
        message ? h('span', { class: 'message' }, message) : ''),
      since ? h('span', { class: 'since' }, `${type === 'oom_kill' ? 'last at' : 'since'} ${moment(since)}`) : '');
  }
}
