// One workload: its state and problems, its requests, its replicas, its usage by pod, its revisions, recommended
// resources, its volumes and its events.
import { AlertHistory } from '../alerthistory.js';
import { Breakdown } from '../breakdown.js';
import { ofPods } from '../collected.js';
import { DayBefore } from '../daybefore.js';
import { h, replace } from '../dom.js';
import { unbroken } from '../figures.js';
import { Problems } from '../problems.js';
import { objectOf } from '../promql.js';
import { adviceLink, adviceRange } from '../retention.js';
import { ScrapedLinks } from '../scraped.js';
import { Timeline } from '../timeline.js';
import { TrafficCharts } from '../traffic.js';
import { count } from '../units.js';
import { Volumes } from '../volumes.js';
import { recommendation } from './recommendation.js';
import { Replicas } from './replicas.js';
import { Revisions } from './revisions.js';
import { WorkloadQuery } from './workloads.js';
import { WorkloadState } from './workloadstate.js';

// maxPods limits the pods whose names a query's URL has to hold.
const maxPods = 40;

export class WorkloadView {
  constructor(page, namespace, kind, name) {
    Object.assign(this, { page, namespace, kind, name });
    this.query = new WorkloadQuery(page, namespace, kind, name);
    this.breakdown = new Breakdown(page, { of: 'pods', filter: { namespace, workload: `${kind}/${name}` } });
    this.timeline = new Timeline(page, { namespace, workload: { kind, name } });
    this.collected = ofPods(page);
    this.problems = new Problems(page, { namespace, workload: `${kind}/${name}` });
    this.alerts = new AlertHistory(page, { namespace }, { belongs: labels => this.has(objectOf(labels)), about: 'this workload, or the pods and volumes below,' });
    this.volumes = new Volumes(page, { namespace });
    this.scraped = new ScrapedLinks(page, namespace, name);
    this.traffic = new TrafficCharts(page);
    this.revisions = new Revisions();
    this.state = new WorkloadState(page, { namespace, kind, name });
    this.replicas = new Replicas(page, { namespace, kind, name });
    this.dayBefore = new DayBefore(page);
    this.verdict = h('p', { id: 'verdict' });
    this.rollout = h('span');
    this.rolloutVerdict = '';
    this.advice = h('section', { id: 'recommendation' });
    this.body = h('div', {}, this.dayBefore.element, this.traffic.element, this.replicas.element, this.breakdown.charts, this.volumes.element, this.scraped.element, this.collected.element, h('div', { class: 'pair review' }, this.revisions.element, this.advice),
      this.breakdown.table);
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, `${kind} in `, h('a', { href: page.link('ns', namespace) }, namespace))),
      this.state.element, this.problems.element, this.state.undo, this.verdict, this.alerts.element, this.body, this.timeline.element);
  }

  async update(report) {
    const charted = this.updateWorkload(report).then(() => this.traffic.update());
    const listed = this.problems.update(report).then(() => this.showRollout());
    const scaled = this.state.update().then(() => this.replicas.update(this.state.current?.autoscalers));
    const results = await Promise.allSettled([charted, this.updatePods(report), this.timeline.update(report), listed, scaled, this.updateDayBefore()]);
    await this.alerts.update(); // It needs the pods and the volumes.
    this.traffic.mark(this.timeline.marks);
    this.replicas.chart.mark(this.timeline.marks ?? []);
    this.breakdown.mark(this.timeline.marks);
    this.collected.mark(this.timeline.marks);
    const failed = results.find(({ status }) => status === 'rejected');
    if (failed && !(this.body.hidden && failed.reason.status === 404)) throw failed.reason;
  }

  async updateDayBefore() {
    const lines = await this.dayBefore.usage(this.breakdown.filter);
    if (lines) this.breakdown.overlay(lines);
  }

  /** Shows the part of the verdict on the last rollout that the list of problems lacks. */
  showRollout() {
    const text = this.problems.withoutShown(this.rolloutVerdict);
    replace(this.rollout, text && `${unbroken(text)} `);
  }

  // has reports whether an object is the workload, or one of its pods or claims.
  has({ kind, name }) {
    const listed = { Pod: this.breakdown.rows, PersistentVolumeClaim: this.volumes.volumes }[kind];
    return listed ? listed.some(object => object.name === name) : kind === this.kind && name === this.name;
  }

  async updatePods(report) {
    await this.breakdown.update(report);
    const { rows = [], ranked } = this.breakdown, pods = [...new Set(rows.slice(0, maxPods).map(({ name }) => name))];
    if (!pods.length) return;
    const caveat = ranked.total > maxPods && `These charts have the first ${maxPods} of the ${count(ranked.total, 'pod')} in the table.`;
    await Promise.all([this.collected.selectPods(this.namespace, pods, caveat).update(), this.scraped.update(pods), this.volumes.update(report, rows)]);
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
    this.traffic.describe(workload, response.trafficWarnings);
    const size = time.start ? `The workload had ${count(pods, 'pod')} at the end of this time range. ` : '';
    this.rolloutVerdict = workload.verdict ?? '';
    this.showRollout();
    replace(this.verdict, this.rollout, size,
      podsEnded ? `${count(podsEnded, 'pod has', 'pods have')} ended in this time range. ` : '',
      podsMissing ? h('span', { class: 'bad' }, `The usage of ${count(podsMissing, 'pod')} on missing nodes is unknown. `) : '',
      kills ? h('span', { class: 'warm' }, `${count(kills, 'OOM kill')} in this time range. `) : '',
      containers.some(container => container.overProvisioned) ? 'It is over-provisioned: it requests far more than it uses. ' : '',
      !workload.verdict && [this.revisions.named.length === 1 && 'Only one revision ran in this time range.', longer(), ' '],
      h('span', { class: 'soft' }, this.query.age));
    const reload = () => {
      this.query.fetchedAt = 0;
      getSelection().removeAllRanges();
      this.updateWorkload(report).catch(this.page.again);
    };
    // Rendering it again would clear the user's selection of the YAML.
    if (!this.advice.contains(getSelection().anchorNode) || getSelection().isCollapsed) replace(this.advice, recommendation(reload, workload, response, longer()));
  }
}
