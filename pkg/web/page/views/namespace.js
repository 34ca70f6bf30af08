// @ts-check
// One namespace: its problems, its usage by pod or workload, its volumes and its events.
import { AlertHistory } from '../alerthistory.js';
import { Breakdown } from '../breakdown.js';
import { h } from '../dom.js';
import { Problems } from '../problems.js';
import { Timeline } from '../timeline.js';
import { Volumes } from '../volumes.js';
import { workloadsLink } from './workloadtabs.js';

export class NamespaceView {
  /**
   * @param {Page} page
   * @param {string} namespace
   */
  constructor(page, namespace) {
    this.problems = new Problems(page, { namespace });
    this.alerts = new AlertHistory(page, { namespace });
    this.breakdown = new Breakdown(page, { of: ['pods', 'workloads'], filter: { namespace } });
    this.volumes = new Volumes(page, { namespace });
    this.timeline = new Timeline(page, { namespace });
    const link = h('a', { href: workloadsLink(namespace) }, 'requests and usage by workload');
    this.element = h(
      'div',
      {},
      h('h1', {}, namespace, h('small', {}, 'namespace; ', link)),
      this.problems.element,
      this.breakdown.withAlerts(this.alerts.element),
      this.volumes.element,
      this.timeline.element,
    );
  }

  /** @param {Reporter} report */
  async update(report) {
    const { problems, alerts, breakdown, volumes, timeline } = this;
    const marked = timeline.update(report).then(() => breakdown.mark(timeline.marks));
    await Promise.all([
      problems.update(report),
      alerts.update(),
      breakdown.update(report),
      volumes.update(report),
      marked,
    ]);
  }
}
