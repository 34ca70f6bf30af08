// One node: its usage over time, and its pods.
import { debug, node as own } from '../api.js';
import { Chart } from '../chart.js';
import { counted, merge, usesOthers } from '../coverage.js';
import { h } from '../dom.js';
import { History } from '../history.js';
import { Table } from '../table.js';
import { bytes, bytesPerSecond, cores, duration, percent } from '../units.js';
import { problemList } from './debug.js';
import { pressures } from './fleet.js';
import { getPods, podColumns, podRows, podSeries } from './pods.js';

export class NodeView {
  constructor(page, name) {
    Object.assign(this, { page, name, pages: own ? [] : ['nodes', name] });
    const { time } = page.state;
    this.history = new History(time, 300, response => response.nodes.map(node => [node.name, node.metrics]));
    this.pods = new History(time, 60, podSeries);
    this.cpu = new Chart(page, 'CPU', cores);
    this.memory = new Chart(page, 'Memory', bytes);
    this.pressure = new Chart(page, 'Pressure: time in which work waited', percent);
    this.network = new Chart(page, 'Network', bytesPerSecond);
    this.table = new Table({ title: 'Pods', sort: 'memory', some: 20 });
    this.problems = h('div');
    this.kind = h('span', {}, 'node', debug ? [', ', h('a', { href: page.link('debug', ...this.pages) }, 'its debug pages')] : '');
    this.goneMark = h('span', { hidden: true }, 'node, gone from the cluster');
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, this.kind, this.goneMark)), this.problems,
      h('div', { class: 'pair' }, this.cpu.element, this.memory.element, this.pressure.element, this.network.element), this.table.element);
  }

  // updateProblems shows the problems that the node's agent reports. It ignores
  // errors, because the coverage already shows an unreachable node.
  async updateProblems() {
    const { problems } = await this.page.getDebug([...this.pages, ''].map(encodeURIComponent).join('/')).catch(() => ({}));
    this.problems.replaceChildren(problemList(problems ?? []));
  }

  async update(report) {
    const { page, name, history } = this;
    if (debug && this.goneMark.hidden) this.updateProblems();
    const metrics = ['measured', 'cpu', 'memory', ...Object.keys(pressures), 'networkRx', 'networkTx'];
    if (history.due) {
      const response = await history.update(parameters => page.get(`node/${encodeURIComponent(name)}`, { ...parameters, metrics }));
      report('charts', history.coverage);
      this.showCharts(history.series.get(name)?.cpu && response.nodes[0]?.allocatable); // an empty chart has no scale for it
    }
    if (this.pods.due) await this.pods.update(parameters => getPods(page, 'pod', { ...parameters, node: name }));
    const live = !page.state.time.start, elsewhere = usesOthers(history.coverage);
    // Only a node that is gone has history, but no current values to query.
    const latest = live || elsewhere ? await page.get('pod', { latest: true, sum: true, node: name }).catch(error => error.status === 404 ? null : Promise.reject(error)) : undefined;
    this.goneMark.hidden = latest !== null;
    this.kind.hidden = latest === null;
    report('history of pods', this.pods.coverage);
    if (live) report('current values', latest?.coverage ?? merge([]));
    if (live && latest && (latest.pods.length || latest.coverage.complete || !elsewhere)) this.showPods(podRows(this.pods, latest), latest.coverage);
    else this.showPastPods(live);
  }

  // showPastPods lists the pods that ran within the time range.
  showPastPods(live) {
    const rows = podRows(this.pods);
    this.table.show(rows, { note: live && rows.length ? 'The node has no current values. These are the last ones of each pod.' : undefined,
      title: counted(rows.length, 'pod', this.pods.coverage), columns: podColumns(this.page, rows) });
  }

  showCharts(allocatable) {
    const { history, name } = this, levels = metric => allocatable ? [{ label: 'allocatable', value: allocatable[metric] }] : [];
    this.cpu.show({ history, levels: levels('cpu'), lines: [{ label: 'CPU', color: 'line1', values: history.values(name, 'cpu') }] });
    this.memory.show({ history, levels: levels('memory'), lines: [{ label: 'working set', color: 'line1', values: history.values(name, 'memory') }] });
    this.pressure.show({ history, lines: Object.entries(pressures).map(([metric, label], i) => ({ label, color: `line${i + 1}`, values: history.rate(name, metric).map(rate => rate / 1e6) })) });
    this.network.show({ history, lines: [['networkRx', 'received'], ['networkTx', 'sent']].map(([metric, label], i) => ({ label, color: `line${i + 1}`, values: history.rate(name, metric) })) });
  }

  showPods(rows, coverage) {
    // A node that does not respond can still have values for three slots.
    const age = rows.length && coverage.missing.find(entry => entry.outcome === 'stale')?.ageSeconds;
    this.table.show(rows, { note: age ? `These values are ${duration(age)} old.` : undefined, title: counted(rows.length, 'pod', coverage), columns: podColumns(this.page, rows) });
  }
}
