// The cluster: its problems, its usage by part, its events and its nodes.
import { AlertHistory } from '../alerthistory.js';
import { Breakdown } from '../breakdown.js';
import { clusterName } from '../clustername.js';
import { h, replace } from '../dom.js';
import { resolution } from '../history.js';
import { NodeList } from '../nodelist.js';
import { Problems } from '../problems.js';
import { day } from '../state.js';
import { Summary } from '../summary.js';
import { Timeline } from '../timeline.js';
import { workloadsLink } from './workloadtabs.js';

// detailedProblems is the number of problems with details that leave room for the charts on a laptop's screen.
const detailedProblems = 3;

export class FleetView {
  constructor(page) {
    this.long = page.state.time.seconds > day;
    this.problems = new Problems(page);
    this.problems.detailed = detailedProblems;
    this.summary = new Summary(page);
    this.alerts = new AlertHistory(page, {});
    this.breakdown = new Breakdown(page, { of: ['namespaces', 'workloads', 'pods', 'nodes'] });
    this.timeline = new Timeline(page, { some: 6 });
    this.nodes = new NodeList(page);
    this.title = h('h1', {}, 'Cluster');
    this.element = h('div', {}, h('div', { class: 'overview' }, this.title, this.summary.element), this.problems.element, this.breakdown.withAlerts(this.alerts.element),
      h('p', {}, h('a', { href: workloadsLink() }, 'Requests and usage by workload')), this.timeline.element, this.nodes.element);
  }

  async update(report) {
    const { breakdown, timeline } = this;
    // A long ranking must not delay the current values. If they keep failing, the next update shows the error.
    const timer = this.long ? setInterval(() => this.nodes.updateCurrent(report).catch(() => {}), 1000 * resolution) : 0;
    try {
      await Promise.all([this.updateOverview(report), this.alerts.update(), breakdown.update(report), timeline.update(report).then(() => breakdown.mark(timeline.marks))]);
    } finally {
      clearInterval(timer);
    }
  }

  // updateOverview shows the figures as soon as the current values are known, and then updates the history of the nodes.
  async updateOverview(report) {
    const { nodes, problems, summary } = this;
    const current = Promise.all([clusterName(), nodes.updateCurrent(report)]).then(([name]) => this.showTitle(name));
    const figures = Promise.all([current, problems.update(report), summary.update(report)])
      .then(() => summary.show(nodes.latest, problems.failure ? undefined : problems.response));
    await Promise.all([figures, current.then(() => nodes.update(report))]);
  }

  showTitle(name) {
    const { forbidden } = this.nodes;
    if (forbidden) this.breakdown.omit('nodes');
    if (forbidden) replace(this.title, 'Namespaces', name && h('small', {}, `in the cluster ${name}`));
    else replace(this.title, name || 'Cluster', name && h('small', {}, 'cluster'));
  }
}
