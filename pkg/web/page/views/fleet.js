// The cluster: its problems, its usage by part, its events and its nodes.
import { AlertHistory } from '../alerthistory.js';
import { Breakdown } from '../breakdown.js';
import { h } from '../dom.js';
import { resolution } from '../history.js';
import { NodeList } from '../nodelist.js';
import { Problems } from '../problems.js';
import { day } from '../state.js';
import { Timeline } from '../timeline.js';
import { workloadsLink } from './workloadtabs.js';

export class FleetView {
  constructor(page) {
    this.long = page.state.time.seconds > day;
    this.problems = new Problems(page);
    this.alerts = new AlertHistory(page, {});
    this.breakdown = new Breakdown(page, { of: ['namespaces', 'workloads', 'pods', 'nodes'] });
    this.timeline = new Timeline(page, { some: 6 });
    this.nodes = new NodeList(page);
    this.title = h('h1', {}, 'Cluster');
    this.element = h('div', {}, this.title, this.problems.element, this.alerts.element, this.breakdown.charts, this.breakdown.table,
      h('p', {}, h('a', { href: workloadsLink() }, 'Requests and usage by workload')), this.timeline.element, this.nodes.element);
  }

  async update(report) {
    const { problems, breakdown, timeline } = this;
    // A long ranking must not delay the current values. If they keep failing, the next update shows the error.
    const timer = this.long ? setInterval(() => this.nodes.updateCurrent(report).catch(() => {}), 1000 * resolution) : 0;
    try {
      await Promise.all([problems.update(report), this.alerts.update(), breakdown.update(report), timeline.update(report).then(() => breakdown.mark(timeline.marks)), this.updateNodes(report)]);
    } finally {
      clearInterval(timer);
    }
  }

  async updateNodes(report) {
    await this.nodes.update(report);
    if (!this.nodes.forbidden) return;
    this.title.textContent = 'Namespaces';
    this.breakdown.omit('nodes');
  }
}
