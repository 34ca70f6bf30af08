// @ts-check
// The nodes in the view Capacity: the verdict and the charts of one group, and the table of all groups.

import { full } from '../api.js';
import { fileName } from '../csv.js';
import { h, replace } from '../dom.js';
import { metrics } from '../ranking.js';
import { keepOption } from '../state.js';
import { bar, Table } from '../table.js';
import { brief, moment, percent, withUnit } from '../units.js';
import { CapacityCharts } from './capacitycharts.js';
import { facts, podSize, requestedShare, verdicts, verdictText } from './capacityfit.js';
import { LabelChoice } from './capacitylabel.js';

/** @typedef {import('./capacitycharts.js').Group} Group */

/** The name of the row of all nodes, as in the plugin. */
const allGroup = '(all)';

/** @type {import('../csv.js').Format<Group>} */
const csv = {
  name: 'capacity',
  columns: {
    group: g => g.name || allGroup,
    nodes: g => g.nodes,
    schedulable: g => g.schedulable,
    pods: g => g.pods,
    cpuAllocatable: g => g.cpu.allocatable,
    cpuRequested: g => g.cpu.requested,
    cpuMeanUsed: g => g.cpu.meanUsed,
    memoryAllocatable: g => g.memory.allocatable,
    memoryRequested: g => g.memory.requested,
    memoryMeanUsed: g => g.memory.meanUsed,
    mostCpuPodCpu: g => g.fit?.mostCpu?.cpu,
    mostCpuPodMemory: g => g.fit?.mostCpu?.memory,
    mostMemoryPodCpu: g => g.fit?.mostMemory?.cpu,
    mostMemoryPodMemory: g => g.fit?.mostMemory?.memory,
    verdict: g => g.fit?.verdict,
    detail: g => g.fit?.text,
    trend: g => g.trend,
  },
};

/**
 * @param {Metric} metric
 * @returns {import('../table.js').Column<Group>[]}
 */
function amountColumns(metric) {
  const { title, unit } = metrics[metric];
  /** @param {Group} group */
  const requested = group => {
    const share = requestedShare(group[metric]);
    return [
      h('small', { class: share >= full && 'warm' }, withUnit(percent, share)),
      ` ${brief(unit, group[metric].requested)}`,
      bar(share, share >= full),
    ];
  };
  return [
    {
      key: metric,
      title: `${title} requested`,
      number: true,
      value: g => requestedShare(g[metric]),
      cell: requested,
    },
    {
      key: `${metric}Used`,
      title: 'mean used',
      number: true,
      class: 'minor',
      value: g => g[metric].meanUsed,
      cell: g => brief(unit, g[metric].meanUsed),
    },
  ];
}

/**
 * One pending pod can decide the verdicts of all groups, so the cell also has the result of a node's loss.
 * @param {Group} group
 */
function verdictCell({ fit }) {
  if (!fit) return '';
  const loss = fit.loss?.unplaced === 0 ? "a lost node's pods would fit" : 'and no node to spare';
  return [verdictText(fit), fit.verdict === 'pending' && h('small', { class: 'below' }, loss)];
}

/** @param {Group} group */
function largestCell({ fit }) {
  if (!fit?.mostCpu || !fit.mostMemory) return fit?.verdict === 'unknown' ? '–' : 'no room';
  const isSame = fit.mostCpu.node === fit.mostMemory.node;
  return [podSize(fit.mostCpu), !isSame && h('small', { class: 'below' }, `or ${podSize(fit.mostMemory)}`)];
}

export class CapacityNodes {
  /** @type {Schemas['Capacities'] | undefined} */
  response;
  summary = h('div', { id: 'fit', 'aria-live': 'polite' });
  notes = h('div', { class: 'soft' });

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    /** The name of the group that the verdict and the charts describe. It is empty for all nodes. */
    this.chosen = page.state.options.group ?? '';
    this.label = new LabelChoice(page, 'nodeLabel', 'Group nodes by', 'nothing');
    this.charts = new CapacityCharts(page);
    /** @type {Table<Group>} */
    this.table = new Table({ title: 'Groups of nodes', option: 'groups', some: 20, columns: this.columns(), csv });
    this.element = h(
      'section',
      { id: 'capacity-nodes', 'aria-label': 'Nodes', hidden: true },
      this.summary,
      this.charts.element,
      this.label.element,
      this.table.element,
      this.notes,
    );
  }

  /** @returns {import('../table.js').Column<Group>[]} */
  columns() {
    /** @param {Group} group */
    const name = group => {
      const onclick = () => this.choose(group.name);
      const pressed = String(group.name === this.chosen);
      return h('button', { type: 'button', 'aria-pressed': pressed, onclick }, group.name || allGroup);
    };
    /** @param {Group} group */
    const rank = ({ fit }) => Object.keys(verdicts).indexOf(fit?.verdict ?? '');
    return [
      { key: 'name', title: 'Group', value: g => g.name, cell: name },
      { key: 'verdict', title: 'Verdict', value: rank, cell: verdictCell },
      { key: 'nodes', title: 'Nodes', number: true, class: 'minor', value: g => g.nodes, cell: g => g.nodes },
      ...amountColumns('cpu'),
      ...amountColumns('memory'),
      {
        key: 'largest',
        title: 'Largest pod that fits',
        number: true,
        class: 'minor',
        value: g => g.fit?.mostCpu?.cpu,
        cell: largestCell,
      },
    ];
  }

  /** @param {string} name */
  choose(name) {
    this.chosen = name;
    keepOption('group', name || undefined);
    if (this.response) this.show(this.response);
    this.summary.scrollIntoView({ block: 'nearest' });
  }

  /** @param {Schemas['Capacities']} response */
  show(response) {
    this.response = response;
    const { nodes, coverage, from, to } = response;
    const hasHistory = from < to;
    this.element.hidden = !nodes;
    if (!nodes) return;
    const group = nodes.groups.find(({ name }) => name === this.chosen) ?? nodes.all;
    if (hasHistory) this.chosen = group.name; // Only the history has the groups that are gone.
    const subject = group.name ? `${nodes.label} ${group.name}` : 'all nodes';
    const { fit } = group;
    const when = h('small', {}, `${subject}, at ${moment(to)}`);
    const listsPending = fit?.verdict === 'pending' && !this.page.state.time.end;
    const text = h('p', {}, fit?.text, ' ', listsPending && h('a', { href: '#/' }, 'Show the problems'));
    replace(
      this.summary,
      fit && h('div', { class: 'fate', 'data-verdict': fit.verdict }, verdictText(fit), when, text),
      fit && facts(this.page, hasHistory ? group : { ...group, trend: '…' }, fit),
    );
    this.charts.element.hidden = !hasHistory;
    if (hasHistory) this.charts.show(nodes, group, coverage, `of ${subject}`);
    this.label.offer(nodes.labels);
    this.table.show([nodes.all, ...nodes.groups], { csv: { ...csv, name: fileName(csv.name, coverage) } });
    replace(
      this.notes,
      nodes.notes.map(note => h('p', {}, note)),
    );
  }
}
