// One namespace: its problems, its usage by pod or workload, and its events.
import { Breakdown } from '../breakdown.js';
import { h } from '../dom.js';
import { Problems } from '../problems.js';
import { Timeline } from '../timeline.js';
import { workloadsLink } from './workloads.js';

export class NamespaceView {
  constructor(page, name) {
    this.problems = new Problems(page, name);
    this.breakdown = new Breakdown(page, { of: ['pods', 'workloads'], filter: { namespace: name } });
    this.timeline = new Timeline(page, { namespace: name });
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, 'namespace; ', h('a', { href: workloadsLink(page, name) }, 'requests and usage by workload'))),
      this.problems.element, this.breakdown.charts, this.breakdown.table, this.timeline.element);
  }

  async update(report) {
    const { problems, breakdown, timeline } = this;
    await Promise.all([problems.update(report), breakdown.update(report), timeline.update(report).then(() => breakdown.mark(timeline.marks))]);
  }
}
