// One workload: its usage by pod, its revisions, recommended resources, and its
// events.
import { Breakdown } from '../breakdown.js';
import { ofPods } from '../collected.js';
import { h, replace } from '../dom.js';
import { adviceLink, adviceRange } from '../retention.js';
import { Timeline } from '../timeline.js';
import { count } from '../units.js';
import { recommendation } from './recommendation.js';
import { Revisions } from './revisions.js';
import { WorkloadQuery, overProvisioned } from './workloads.js';

// maxPods limits the pods whose names a query's URL has to hold.
const maxPods = 40;

export class WorkloadView {
  constructor(page, namespace, kind, name) {
    Object.assign(this, { page, namespace });
    this.query = new WorkloadQuery(page, namespace, kind, name);
    this.breakdown = new Breakdown(page, { of: 'pods', filter: { namespace, workload: `${kind}/${name}` } });
    this.timeline = new Timeline(page, { namespace, workload: { kind, name } });
    this.collected = ofPods(page);
    this.revisions = new Revisions();
    this.verdict = h('p', { id: 'verdict' });
    this.advice = h('section', { id: 'recommendation' });
    this.body = h('div', {}, this.breakdown.charts, this.collected.element, h('div', { class: 'pair review' }, this.revisions.element, this.advice), this.breakdown.table);
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, `${kind} in `, h('a', { href: page.link('ns', namespace) }, namespace))),
      this.verdict, this.body, this.timeline.element);
  }

  async update(report) {
    const results = await Promise.allSettled([this.updateWorkload(report), this.updatePods(report), this.timeline.update(report)]);
    this.breakdown.mark(this.timeline.marks);
    this.collected.mark(this.timeline.marks);
    const failed = results.find(({ status }) => status === 'rejected');
    if (failed && !(this.body.hidden && failed.reason.status === 404)) throw failed.reason;
  }

  async updatePods(report) {
    await this.breakdown.update(report);
    const { rows = [], ranked } = this.breakdown, pods = [...new Set(rows.slice(0, maxPods).map(({ name }) => name))];
    if (!pods.length) return;
    await this.collected.selectPods(this.namespace, pods, ranked.total > maxPods && `These charts have the first ${maxPods} of the ${count(ranked.total, 'pod')} in the table.`).update();
  }

  async updateWorkload(report) {
    // Only a 404 with a coverage means that the workload had no pod.
    const response = await this.query.next().catch(error => error.status === 404 && error.coverage ? { workloads: [], coverage: error.coverage } : Promise.reject(error));
    if (!response) return;
    const { workloads: [workload], coverage } = response, { path, time } = this.page.state;
    report('revisions', coverage);
    const longer = () => time.seconds < adviceRange().seconds ? [' ', adviceLink({ path }), '.'] : '';
    this.body.hidden = !workload;
    if (!workload) return replace(this.verdict, coverage.complete ? 'This workload had no pod in this time range.' : 'No pod of this workload is known in this time range.', longer());
    const { pods, podsEnded, podsMissing, containers } = workload, kills = containers.reduce((sum, { oomKills = 0 }) => sum + oomKills, 0);
    this.revisions.show(workload);
    const { age } = this.query, when = age ? 'at that time' : 'now';
    replace(this.verdict, age, `${count(pods, 'pod')} ${time.start ? 'at the end of this time range' : when}${podsEnded ? `, and ${podsEnded.toLocaleString('en')} that ended` : ''}. `,
      podsMissing ? h('span', { class: 'bad' }, `The usage of ${count(podsMissing, 'pod')} on missing nodes is unknown. `) : '',
      kills ? h('span', { class: 'warm' }, `${count(kills, 'OOM kill')} in this time range. `) : '',
      containers.some(container => overProvisioned(workload, container)) ? 'It is over-provisioned: it requests far more than it uses. ' : '',
      this.revisions.verdict(), this.revisions.named.length < 2 ? longer() : '');
    // Rendering it again would clear the user's selection of the YAML.
    if (!this.advice.contains(getSelection().anchorNode) || getSelection().isCollapsed) replace(this.advice, recommendation(workload, response, longer()));
  }
}
