// All nodes: a heat map, totals over time, and the nodes with the highest
// usage.
import { Chart } from '../chart.js';
import { allAnswered, counted, isLost, isNode, noNode, outcome, summed, usesOthers, whyOld } from '../coverage.js';
import { h } from '../dom.js';
import { History, highest, newest, newestSlot, resolution } from '../history.js';
import { NodeMap } from '../nodemap.js';
import { Table, full, trend, usage } from '../table.js';
import { bytes, cores, count, duration, percent, withUnit } from '../units.js';
import { podColumns, podRows } from './pods.js';
import { workloadsLink } from './workloads.js';

// maxPoints limits the points that the browser holds for all nodes together.
const maxPoints = 60_000;

const measures = {
  cpu: { title: 'CPU', unit: cores },
  memory: { title: 'Memory', unit: bytes },
  pressure: { title: 'Pressure', unit: percent },
};

export const pressures = { psiCpuSome: 'CPU', psiMemorySome: 'memory', psiIoSome: 'I/O' };

const byName = new Intl.Collator('en', { numeric: true }).compare;
const series = response => response.nodes.map(node => [node.name, node.metrics]);

// share returns a node's usage relative to its allocatable resources, or NaN if
// they are unknown.
const share = (node, metric) => node[metric] / (node.allocatable?.[metric] ?? NaN);

export class FleetView {
  constructor(page) {
    this.page = page;
    this.nodes = new Map(); // by name, in the map's order
    this.gone = new Set(); // the nodes of the time range that have left the cluster
    const { time, options } = page.state;
    this.measure = Object.hasOwn(measures, options.by ?? '') ? options.by : 'cpu';
    this.map = new NodeMap(page, name => { location.hash = page.link('node', name); });
    this.cpu = new Chart(page, 'CPU of all nodes', cores);
    this.memory = new Chart(page, 'Memory of all nodes', bytes);
    this.table = new Table({ title: 'Nodes', sort: 'cpu' });
    this.scale = h('span', { class: 'soft' });
    this.verdict = h('p', { id: 'verdict' });
    this.pods = new Table({ title: 'Pods', sort: 'memory', ordered: () => this.updatePods().catch(() => {}) }); // the next refresh shows a failure
    this.namespaces = new Table({ title: 'Namespaces', sort: 'memory' });
    // Pressure covers the last two minutes, because all of its counters are
    // read once a minute.
    this.pressure = new History(time.end ? { start: time.end - 120, end: time.end, seconds: 120 } : { seconds: 120 }, 2, series);
    this.pressures = new Map(); // each node's highest pressure, by name
    this.done = new Map(); // the slot in which each task last succeeded
    this.title = h('h1', {}, 'Nodes');
    this.ofNodes = h('div', {}, h('section', {}, this.verdict, this.tools(), this.map.element),
      h('div', { class: 'pair' }, this.cpu.element, this.memory.element), this.table.element);
    this.element = h('div', {}, this.title, this.ofNodes,
      h('div', { class: 'pair' }, this.pods.element, this.namespaces.element),
      h('p', {}, h('a', { href: workloadsLink(page) }, 'Requests and usage by workload')));
  }

  tools() {
    const { page } = this;
    return h('div', { class: 'tools' },
      h('label', {}, 'Colour by ', h('select', { id: 'by', onchange: event => page.option('by', event.target.value) },
        Object.entries(measures).map(([key, { title }]) => h('option', { value: key, selected: key === this.measure }, title)))),
      h('label', {}, h('input', { type: 'checkbox', id: 'order', checked: page.state.options.order === 'highest', onchange: event => page.option('order', event.target.checked ? 'highest' : 'name') }), ' Highest first'),
      this.scale);
  }

  async update(report) {
    const { page } = this, { time } = page.state;
    this.report = report;
    // Querying 5000 nodes takes the aggregator a fifth of a second, and
    // scanning their pods takes longer. At that size, refresh nodes every fifth
    // slot and pods every 25th.
    const pace = Math.ceil(this.nodes.size / 1000);
    if (!time.start) {
      await this.every(pace, 'nodes', async () => {
        const response = await page.get('node', { latest: true });
        this.setNodes(response);
        report('current values', response.coverage);
        this.show();
      });
    }
    this.history ??= new History(time, Math.max(12, Math.min(120, maxPoints / (this.nodes.size || 500))), series);
    await Promise.all([this.updateHistory(), this.every(pace ** 2, 'pods', () => Promise.all([this.updatePods(), this.updateNamespaces()]))]);
    await this.every(pace ** 2, 'pressure', () => this.updatePressure());
  }

  // every runs a task, unless it succeeded within the given number of slots.
  async every(slots, name, task) {
    const slot = newestSlot();
    if (slot < (this.done.get(name) ?? 0) + slots * resolution) return;
    await task();
    this.done.set(name, slot);
  }

  async updateHistory() {
    if (!this.history.due) return;
    const response = await this.history.update(parameters => this.page.get('node', { ...parameters, exact: true }));
    if (this.page.state.time.start) this.setNodes(response);
    this.report('history', this.history.coverage);
    this.show();
    await this.updateGone();
  }

  // updateGone finds the nodes that have history in the time range, but are no
  // longer in the cluster.
  async updateGone() {
    const { history, page } = this, { coverage } = history;
    const sampled = [...history.series.keys()].filter(name => !Number.isNaN(newest(history.values(name, 'memory'))));
    const names = usesOthers(coverage) ? [...sampled, ...coverage.lost.map(({ node }) => node).filter(isNode)] : [];
    const gone = new Set(page.state.time.start ? names : names.filter(name => !this.nodes.has(name)));
    if ([...gone].some(name => !this.gone.has(name))) {
      const current = await page.get('node', { latest: true });
      for (const { name, node } of [...current.nodes, ...current.coverage.missing]) gone.delete(name ?? node);
      if (current.coverage.notListed) gone.clear(); // any of them may be missing
    }
    if (!gone.size && !this.gone.size) return;
    this.gone = gone;
    this.show();
  }

  async updatePressure() {
    if (!this.pressure.due) return;
    await this.pressure.update(parameters => this.page.get('node', { ...parameters, metrics: ['measured', ...Object.keys(pressures)] }));
    this.report('pressure', this.pressure.coverage);
    for (const name of this.pressure.series.keys()) {
      const known = Object.entries(pressures).map(([metric, of]) => ({ pressure: newest(this.pressure.rate(name, metric)) / 1e6, pressureOf: of }))
        .filter(({ pressure }) => !Number.isNaN(pressure));
      this.pressures.set(name, known.sort((a, b) => b.pressure - a.pressure)[0]);
    }
    this.show();
  }

  // when returns the parameters that select the newest values in the displayed
  // range.
  get when() {
    const { end } = this.page.state.time;
    return end ? { start: end - 3 * resolution, end } : { latest: true };
  }

  // updatePods lists the pods with the highest usage.
  async updatePods() {
    const response = await this.page.get('pod', { ...this.when, sum: true, sort: this.pods.sort === 'cpu' ? 'cpu' : 'memory', limit: 50 }), rows = podRows(undefined, response);
    this.report('top pods', response.coverage);
    const title = counted(response.total, 'pod', response.coverage);
    this.pods.show(rows, { title: response.total ? `Top of ${title}` : title, columns: podColumns(this.page, rows, false) });
  }

  async updateNamespaces() {
    const all = await this.page.get('namespace', this.when);
    this.report('namespaces', all.coverage);
    const namespaces = all.namespaces.map(({ name, pods, metrics }) => ({ name, pods, cpu: metrics.at(-1)?.cpu ?? NaN, memory: metrics.at(-1)?.memory ?? NaN }));
    this.namespaces.show(namespaces, { title: counted(namespaces.length, 'namespace', all.coverage), columns: [
      { key: 'name', title: 'Namespace', value: row => row.name, cell: row => h('a', { href: this.page.link('ns', row.name) }, row.name) },
      { key: 'pods', title: 'Pods', number: true, class: 'minor', value: row => row.pods, cell: row => row.pods.toLocaleString('en') },
      usage({ key: 'cpu', title: 'CPU', unit: cores, rows: namespaces }),
      usage({ key: 'memory', title: 'Memory', unit: bytes, rows: namespaces }),
    ] });
  }

  // setNodes updates the nodes from a response. It hides the node section if the
  // user may not see nodes.
  setNodes({ nodes, coverage }) {
    this.coverage = coverage;
    this.ofNodes.hidden = Boolean(coverage.leftOut);
    this.title.textContent = this.ofNodes.hidden ? 'Namespaces' : 'Nodes';
    const before = this.nodes.size, answered = new Set();
    for (const { name, metrics, allocatable } of nodes) {
      const point = metrics.at(-1);
      answered.add(name);
      const node = { name, cpu: point?.cpu ?? NaN, memory: point?.memory ?? NaN, allocatable };
      this.nodes.set(name, node);
      if (share(node, 'cpu') >= full || share(node, 'memory') >= full) node.state = 'hot';
    }
    for (const entry of coverage.missing) {
      const { node: name, outcome: why } = entry, old = answered.has(name);
      answered.add(name);
      if (old) Object.assign(this.nodes.get(name), { state: 'old', why: whyOld(entry) });
      else this.nodes.set(name, { name, cpu: NaN, memory: NaN, state: 'missing', why: outcome(why) });
    }
    for (const [name, node] of this.nodes) {
      if (answered.has(name)) continue;
      // The coverage names at most 100 missing nodes.
      if (coverage.notListed) Object.assign(node, { cpu: NaN, memory: NaN, state: 'missing', why: 'no answer' });
      else this.nodes.delete(name);
    }
    if (this.nodes.size !== before) this.nodes = new Map([...this.nodes].sort(([a], [b]) => byName(a, b)));
  }

  show() {
    const rows = [...this.nodes.values()];
    for (const row of rows) Object.assign(row, { pressure: NaN }, this.pressures.get(row.name));
    this.showVerdict(rows);
    this.showMap(rows);
    // The map has only the nodes with values to show. The table has all.
    const others = [...this.gone].filter(name => !this.nodes.has(name)).map(name => ({ name, cpu: NaN, memory: NaN, pressure: NaN }));
    this.showTable([...rows, ...others]);
    if (this.history?.coverage) this.showTotals();
  }

  showVerdict(rows) {
    const hot = rows.filter(row => row.state === 'hot'), some = hot.slice(0, 5);
    const limit = withUnit(percent, full);
    if (!rows.some(row => row.allocatable)) {
      this.verdict.replaceChildren('Hot nodes are not marked, because this aggregator has no data on allocatable resources.');
    } else if (!hot.length) {
      this.verdict.replaceChildren(`${noNode(this.coverage)} uses ${limit} of its CPU or memory.`);
    } else {
      this.verdict.replaceChildren(h('b', { class: 'warm' }, `${count(hot.length, 'node uses', 'nodes use')} ${limit} or more of ${hot.length === 1 ? 'its' : 'their'} CPU or memory: `),
        ...some.flatMap((row, i) => [i ? ', ' : '', h('a', { href: this.page.link('node', row.name) }, row.name)]), hot.length > some.length ? ` and ${count(hot.length - some.length, 'other')}` : '');
    }
  }

  showMap(rows) {
    const relative = this.measure !== 'pressure' && rows.some(row => row.allocatable);
    const { title, unit } = relative ? { ...measures[this.measure], unit: percent } : measures[this.measure];
    const value = row => relative ? share(row, this.measure) : row[this.measure];
    const top = relative ? 1 : highest(rows.map(value)), scale = unit(top);
    const about = row => row.state === 'missing' ? `${row.name}: ${row.why}`
      : `${row.name}: CPU ${withUnit(cores, row.cpu)}, memory ${withUnit(bytes, row.memory)}, pressure ${withUnit(percent, row.pressure)}${row.why ? `, ${row.why}` : ''}`;
    const cells = rows.map(row => ({ name: row.name, share: top ? Math.min(1, value(row) / top) : 0, value: relative ? withUnit(percent, value(row)) : scale.write(value(row)), state: row.state, about: () => about(row) }));
    if (this.page.state.options.order === 'highest') cells.sort((a, b) => (b.state === 'missing') - (a.state === 'missing') || b.share - a.share);
    this.map.show(cells, `${title} of ${count(rows.length, 'node')}, also in the table below`);
    this.scale.replaceChildren(h('span', { class: 'heat', 'aria-hidden': true }), `0 to ${withUnit(unit, top)}`);
  }

  showTable(rows) {
    const column = (name, key) => row => this.history?.series.get(row.name)?.[key];
    const over = `over ${duration(this.page.state.time.seconds)}`;
    // The coverage may not name all missing nodes.
    const { expected } = this.coverage, named = rows.length < expected ? `${rows.length.toLocaleString('en')} of ` : '';
    this.table.show(rows, { title: named + count(Math.max(rows.length, expected), 'node') + (this.gone.size ? `, ${this.gone.size.toLocaleString('en')} gone` : ''), columns: [
      { key: 'name', title: 'Node', value: row => row.name, cell: row => [h('a', { href: this.page.link('node', row.name) }, row.name), row.why ? h('span', { class: row.state === 'old' ? 'soft' : 'bad' }, ` ${row.why}`) : '',
        this.gone.has(row.name) ? h('span', { class: 'soft' }, ' gone') : ''] },
      usage({ key: 'cpu', title: 'CPU', unit: cores, rows, share: row => share(row, 'cpu') }),
      trend({ key: 'cpuTrend', title: over, unit: cores, least: 50, values: column('cpu', 'cpu') }),
      usage({ key: 'memory', title: 'Memory', unit: bytes, rows, share: row => share(row, 'memory') }),
      trend({ key: 'memoryTrend', title: over, unit: bytes, least: 32 << 20, values: column('memory', 'memory') }),
      { key: 'pressure', title: 'Pressure', number: true, class: 'pressure', value: row => row.pressure, cell: row => Number.isNaN(row.pressure) ? '–' : [withUnit(percent, row.pressure), h('small', {}, row.pressureOf)] },
    ] });
  }

  showTotals() {
    const { history } = this, who = summed(history.coverage);
    for (const [chart, metric, title] of [[this.cpu, 'cpu', 'CPU'], [this.memory, 'memory', 'Memory']]) {
      const { sum, known } = history.total(metric);
      const all = Math.max(highest(known), 1);
      // A node that is gone does not make the other steps incomplete.
      const gone = allAnswered(history.coverage) && !history.coverage.lostNotListed ? [...this.gone].map(name => history.values(name, metric)) : [];
      const covered = known.map((nodes, i) => nodes + gone.filter(values => Number.isNaN(values[i])).length);
      const lost = i => isLost(history.coverage, ...history.span(i));
      chart.show({ title: `${title} of ${who}`, history, lines: [{ label: 'total', color: 'line1', values: sum, certain: i => !lost(i) && covered[i] >= 0.99 * all }],
        note: i => lost(i) ? h('span', { class: 'bad' }, 'some history is lost') : covered[i] < all ? h('span', { class: 'bad' }, `only ${count(known[i], 'node')}`) : '' });
    }
  }
}
