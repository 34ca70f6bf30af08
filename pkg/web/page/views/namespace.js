// One namespace: totals over time, and its pods.
import { Chart } from '../chart.js';
import { counted, without } from '../coverage.js';
import { h } from '../dom.js';
import { History } from '../history.js';
import { Table } from '../table.js';
import { bytes, cores } from '../units.js';
import { getPods, podColumns, podRows, podSeries } from './pods.js';
import { workloadsLink } from './workloads.js';

// maxPoints limits the points that the browser holds for all containers
// together.
const maxPoints = 60_000;

export class NamespaceView {
  constructor(page, name) {
    Object.assign(this, { page, name });
    this.cpu = new Chart(page, 'CPU of the namespace', cores);
    this.memory = new Chart(page, 'Memory of the namespace', bytes);
    this.table = new Table({ title: 'Pods', sort: 'memory', some: 20 });
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, 'namespace; ', h('a', { href: workloadsLink(page, name) }, 'requests and usage by workload'))),
      h('div', { class: 'pair' }, this.cpu.element, this.memory.element), this.table.element);
  }

  async update(report) {
    const { page } = this, { time } = page.state, path = `pod/${encodeURIComponent(this.name)}`;
    if (!time.start) {
      // Only the history can tell that the namespace had no pods.
      this.latest = await page.get(path, { latest: true, sum: true }).catch(error => error.status === 404 && error.coverage ? { pods: [], coverage: error.coverage } : Promise.reject(error));
      report('current values', this.latest.coverage);
      this.showPods();
    }
    this.history ??= new History(time, Math.max(12, Math.min(120, maxPoints / (this.latest?.pods.length || 500))), podSeries);
    this.totals ??= new History(time, 120, response => response.namespaces.map(({ name, metrics }) => [name, metrics]));
    if (this.totals.due) {
      await this.totals.update(parameters => page.get(`namespace/${encodeURIComponent(this.name)}`, parameters));
      report('charts', this.totals.coverage);
      this.showTotals();
    }
    if (!this.history.due) return;
    await this.history.update(parameters => getPods(page, path, parameters));
    report('history', this.history.coverage);
    this.showPods();
  }

  showPods() {
    const rows = podRows(this.history, this.latest);
    this.table.show(rows, { title: counted(rows.length, 'pod', (this.latest ?? this.history).coverage), columns: podColumns(this.page, rows) });
  }

  showTotals() {
    const { totals: history } = this, lacks = i => without(history.coverage, ...history.span(i));
    for (const [chart, metric] of [[this.cpu, 'cpu'], [this.memory, 'memory']]) {
      chart.show({ history, lines: [{ label: 'total', color: 'line1', values: history.values(this.name, metric), certain: i => !lacks(i) }],
        note: i => lacks(i) ? h('span', { class: 'bad' }, lacks(i)) : '' });
    }
  }
}
