// All nodes, as a heat map and a table.
import { full, period, states } from './api.js';
import { isNode, noNode, outcome, unnamedMissing, whyOld } from './coverage.js';
import { h } from './dom.js';
import { History, highest, mean, newest, newestSlot, pressures, resolution, stepFor } from './history.js';
import { NodeGroups, groupings } from './nodegroups.js';
import { NodeMap } from './nodemap.js';
import { Pace, metrics, saveRanking, statColumns, toRow } from './ranking.js';
import { here, keepOption } from './state.js';
import { Table } from './table.js';
import { bytes, cores, count, moment, percent, withUnit } from './units.js';

// maxPoints limits the points that the browser holds for all nodes together.
const maxPoints = 60_000;

const measures = { ...metrics, pressure: { title: 'Pressure', unit: percent } };

const byName = new Intl.Collator('en', { numeric: true }).compare;

// share returns a node's usage relative to its allocatable resources, or NaN if
// they are unknown.
const share = (node, metric) => node[metric] / (node.allocatable?.[metric] ?? NaN);

// A NodeList stays hidden, and sets forbidden, if the user may not see nodes.
export class NodeList {
  constructor(page) {
    const { time, options } = page.state;
    Object.assign(this, { page, pace: new Pace(time) });
    this.current = new Map(); // the nodes that the cluster has now, by name
    this.past = new Map(); // the statistics of the nodes of the time range, by name
    this.pressures = new Map(); // each node's highest pressure, by name
    this.done = new Map(); // the slot in which each task last succeeded
    // Pressure covers the last two minutes, because all of its counters are
    // read once a minute.
    this.pressure = new History(time.end ? { start: time.end - 120, end: time.end, seconds: 120 } : { seconds: 120 }, 2, ({ nodes }) => nodes.map(node => [node.name, node.metrics]));
    this.measure = Object.hasOwn(measures, options.by ?? '') ? options.by : 'cpu';
    this.groups = new NodeGroups(page, options.group);
    this.groupNote = h('p', { class: 'soft', hidden: true });
    this.map = new NodeMap(page, name => { location.hash = page.link('node', name); });
    this.table = new Table({ title: 'Nodes', sort: 'cpu', option: 'nodes', text: row => `${row.name} ${this.groups.of(row.name)}`, ordered: () => this.show(),
      csv: shown => saveRanking(page, 'nodes', {}, rows => inOrderOf(shown, rows)) });
    this.scale = h('span', { class: 'soft' });
    this.verdict = h('p', { id: 'verdict' });
    this.element = h('section', { id: 'nodes', hidden: true }, h('h2', { class: 'part' }, 'Nodes'), this.verdict, this.tools(), this.groupNote, this.map.element, this.table.element);
  }

  tools() {
    const { page } = this;
    return h('div', { class: 'tools' },
      h('label', {}, 'Colour by ', h('select', { id: 'by', onchange: ({ target }) => this.choose('by', this.measure = target.value) },
        Object.entries(measures).map(([key, { title }]) => h('option', { value: key, selected: key === this.measure }, title)))),
      states && h('label', {}, 'Group by ', h('select', { id: 'group', onchange: ({ target }) => this.groupBy(target.value) },
        ['', ...groupings.keys()].map(key => h('option', { value: key, selected: key === this.groups.grouping }, key || 'nothing')))),
      h('label', {}, h('input', { type: 'checkbox', id: 'order', checked: page.state.options.order === 'highest', onchange: ({ target }) => this.choose('order', target.checked ? 'highest' : 'name') }), ' Highest first'),
      this.scale);
  }

  // choose changes an option without loading the view again, which would scroll
  // away from the map.
  choose(option, value) {
    keepOption(option, value);
    this.show();
  }

  async groupBy(grouping) {
    keepOption('group', grouping || undefined);
    this.groups = new NodeGroups(this.page, grouping);
    await this.groups.update().catch(error => { this.groups.note = error.message; });
    this.show();
  }

  // Querying 5000 nodes takes the aggregator a fifth of a second. At that
  // size, refresh their values every fifth slot and their pressure every 25th.
  get slots() { return Math.ceil(this.current.size / 1000); }

  async update(report) {
    await this.updateCurrent(report);
    if (this.forbidden) return;
    if (this.pace.due) await this.updatePast(report);
    if (await this.groups.update()) this.show();
    await this.every(this.slots ** 2, 'pressure', () => this.updatePressure(report));
  }

  async updateCurrent(report) {
    if (this.forbidden) return;
    const { page } = this, live = !page.state.time.start;
    await this.every(this.slots, 'current', async () => {
      const response = await page.get('node', { latest: true });
      this.forbidden = Boolean(response.coverage.leftOut);
      this.latest = this.forbidden ? undefined : response;
      this.setCurrent(response);
      if (live || this.forbidden) report('current values', response.coverage);
      if (live) this.show();
    });
  }

  // every runs a task, unless it succeeded within the given number of slots.
  async every(slots, name, task) {
    const slot = newestSlot();
    if (slot < (this.done.get(name) ?? 0) + slots * resolution) return;
    await task();
    this.done.set(name, slot);
  }

  async updatePast(report) {
    const { time } = this.page.state, step = stepFor(time.seconds, Math.max(12, Math.min(120, maxPoints / this.current.size)));
    const { items, coverage } = await this.page.get('top/nodes', { ...period(time), step, limit: 0 });
    this.past = new Map(items.map(item => [item.name, toRow(item)]));
    this.pastCoverage = coverage;
    this.pastAsOf = newestSlot();
    this.pace.after(coverage);
    report('history of nodes', coverage);
    this.show();
  }

  async updatePressure(report) {
    if (!this.pressure.due) return;
    await this.pressure.update(parameters => this.page.get('node', { ...parameters, metrics: ['measured', ...Object.keys(pressures)] }));
    report('pressure', this.pressure.coverage);
    for (const name of this.pressure.series.keys()) {
      const known = Object.entries(pressures).map(([metric, of]) => ({ pressure: newest(this.pressure.rate(name, metric)) / 1e6, pressureOf: of }))
        .filter(({ pressure }) => !Number.isNaN(pressure));
      this.pressures.set(name, known.sort((a, b) => b.pressure - a.pressure)[0]);
    }
    this.show();
  }

  setCurrent({ nodes, coverage }) {
    // The coverage names at most 100 missing nodes.
    const unnamed = coverage.notListed ? [...this.current.keys()].map(name => [name, { cpu: NaN, memory: NaN, state: 'missing', why: 'no answer' }]) : [];
    const answered = new Map(nodes.map(({ name, metrics: points, allocatable }) => [name, { cpu: points.at(-1)?.cpu ?? NaN, memory: points.at(-1)?.memory ?? NaN, allocatable }]));
    this.current = new Map([...unnamed, ...withMissing(answered, coverage)]);
    this.currentCoverage = coverage;
  }

  // show draws the nodes with their values at the end of the time range.
  show() {
    if (this.forbidden) return;
    const { current, past, pastCoverage, currentCoverage } = this, live = !this.page.state.time.start;
    const coverage = live ? currentCoverage : pastCoverage, nodes = live ? current : withMissing(past, coverage);
    const lost = (pastCoverage?.lost ?? []).map(({ node }) => node).filter(isNode), blank = { ...toRow({}), pressure: NaN };
    const rows = [...new Set([...nodes.keys(), ...past.keys(), ...lost])].sort(byName).map(name => {
      const row = { ...blank, ...past.get(name), ...nodes.get(name), ...this.pressures.get(name), name };
      // A node that is not named may be one of the missing ones.
      row.left = !current.has(name) && !currentCoverage.notListed;
      row.hot = share(row, 'cpu') >= full || share(row, 'memory') >= full;
      if (row.hot) row.state ??= 'hot';
      return row;
    });
    // The map has only the nodes that the cluster had at that time. The table has all.
    const present = rows.filter(row => live ? current.has(row.name) : row.state || !Number.isNaN(row.memory));
    this.element.hidden = false;
    this.showVerdict(present, coverage);
    this.showMap(present, unnamedMissing(coverage, present.length));
    this.showTable(rows, coverage);
  }

  showVerdict(rows, coverage) {
    const hot = rows.filter(row => row.hot), some = hot.slice(0, 5);
    const limit = withUnit(percent, full);
    if (!rows.some(row => row.allocatable)) {
      this.verdict.replaceChildren('Hot nodes are not marked, because this aggregator has no data on allocatable resources.');
    } else if (!hot.length) {
      this.verdict.replaceChildren(`${noNode(coverage)} uses ${limit} of its CPU or memory.`);
    } else {
      this.verdict.replaceChildren(h('b', { class: 'warm' }, `${count(hot.length, 'node uses', 'nodes use')} ${limit} or more of ${hot.length === 1 ? 'its' : 'their'} CPU or memory: `),
        ...some.flatMap((row, i) => [i ? ', ' : '', h('a', { href: this.page.link('node', row.name) }, row.name)]), hot.length > some.length ? ` and ${count(hot.length - some.length, 'other')}` : '');
    }
  }

  /**
   * @param {Record<string, any>[]} rows
   * @param {number} unnamed the missing nodes that have no row
   */
  showMap(rows, unnamed) {
    const relative = this.measure !== 'pressure' && rows.some(row => row.allocatable);
    const { title, unit } = relative ? { ...measures[this.measure], unit: percent } : measures[this.measure];
    const value = row => relative ? share(row, this.measure) : row[this.measure];
    const top = relative ? 1 : highest(rows.map(value)), scale = unit(top);
    const about = row => row.state === 'missing' ? `${row.name}: ${row.why}`
      : `${row.name}: CPU ${withUnit(cores, row.cpu)}, memory ${withUnit(bytes, row.memory)}, pressure ${withUnit(percent, row.pressure)}${row.why ? `, ${row.why}` : ''}`;
    const cells = rows.map(row => ({ name: row.name, share: top ? Math.min(1, value(row) / top) : 0, value: relative ? withUnit(percent, value(row)) : scale.write(value(row)), state: row.state, about: () => about(row) }));
    const aboutUnnamed = () => `${count(unnamed, 'more node is', 'more nodes are')} missing. A response names only the first ones.`;
    cells.push(...Array(unnamed).fill({ name: '', share: NaN, state: 'missing', about: aboutUnnamed }));
    if (here().options.order === 'highest') cells.sort((a, b) => (b.state === 'missing') - (a.state === 'missing') || b.share - a.share);
    const missing = cells.filter(cell => cell.state === 'missing').length;
    const crossedOut = missing ? `, ${missing.toLocaleString('en')} missing` : '';
    const groups = this.grouped(cells, share => withUnit(unit, share * top));
    const headings = groups.map(({ heading }) => heading && `. ${heading}`).join('');
    this.map.show(groups, `${title} of ${count(cells.length, 'node')}${crossedOut}, also in the table below${headings}`);
    this.groupNote.textContent = this.groups.note;
    this.groupNote.hidden = !this.groups.note;
    this.scale.replaceChildren(h('span', { class: 'heat', 'aria-hidden': true }), `0 to ${withUnit(unit, top)}`);
  }

  // grouped returns the groups of the map. format converts the share of a cell to a text.
  grouped(all, format) {
    const groups = [...Map.groupBy(all, cell => this.groups.of(cell.name))].sort(([a], [b]) => byName(a, b));
    return groups.map(([name, cells]) => {
      const shares = cells.map(cell => cell.share).filter(Number.isFinite);
      const missing = cells.filter(cell => cell.state === 'missing').length;
      const facts = [count(cells.length, 'node'), missing && `${missing} missing`, shares.length && `mean ${format(mean(shares))}`];
      return { heading: name && `${name}: ${facts.filter(Boolean).join(', ')}`, cells };
    });
  }

  showTable(rows, { expected }) {
    const { page, table } = this, gone = rows.filter(row => row.left).length;
    // The coverage may not name all missing nodes.
    const named = rows.length < expected ? `${rows.length.toLocaleString('en')} of ` : '';
    const note = !page.state.time.start && this.pace.slots > 1 ? `The means, peaks and trends are from ${moment(this.pastAsOf)}.` : '';
    table.show(rows, { note, title: named + count(Math.max(rows.length, expected), 'node') + (gone ? `, ${gone.toLocaleString('en')} gone` : ''), columns: [
      { key: 'name', title: 'Node', value: row => row.name, cell: row => [h('a', { href: page.link('node', row.name) }, row.name),
        this.groups.of(row.name) && h('small', {}, this.groups.of(row.name)),
        row.why ? h('span', { class: row.state === 'old' ? 'soft' : 'bad' }, ` ${row.why}`) : '', row.left ? [' ', h('span', { class: 'tag soft' }, 'gone')] : ''] },
      ...statColumns(page.state.time, rows, table.sort, share),
      { key: 'pressure', title: 'Pressure', number: true, class: 'pressure', value: row => row.pressure, cell: row => Number.isNaN(row.pressure) ? '–' : [withUnit(percent, row.pressure), h('small', {}, row.pressureOf)] },
    ] });
  }
}

// inOrderOf returns the ranked row of each shown node. A missing node has only its name.
function inOrderOf(shown, ranked) {
  const rows = new Map(ranked.map(row => [row.name, row]));
  return shown.map(({ name }) => rows.get(name) ?? { name });
}

// withMissing returns a map of nodes with those that a coverage names as missing.
function withMissing(nodes, { missing }) {
  return new Map([...nodes, ...missing.map(entry => [entry.node, nodes.has(entry.node)
    ? { ...nodes.get(entry.node), state: 'old', why: whyOld(entry) } : { cpu: NaN, memory: NaN, state: 'missing', why: outcome(entry.outcome) }])]);
}
