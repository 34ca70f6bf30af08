// @ts-check
// The requests of a node's pods, compared with its allocatable resources.
import { node as agent, ownFailure, period, states } from '../api.js';
import { h, replace } from '../dom.js';
import { Pace } from '../ranking.js';
import { failedPart } from '../status.js';
import { count, moment } from '../units.js';
import { CapacityCharts } from './capacitycharts.js';
import { requestedText } from './capacityfit.js';

/** The least number of slots between two queries. Requests change less often than usage. */
const slots = 4;

/** NodeRequests is hidden if the server has no states of pods, or the node has no data in the time range. */
export class NodeRequests {
  off = Boolean(agent) || !states;
  text = h('div');

  /**
   * @param {Page} page
   * @param {string} name
   */
  constructor(page, name) {
    this.page = page;
    this.name = name;
    this.pace = new Pace(page.state.time, slots);
    this.charts = new CapacityCharts(page);
    this.element = h(
      'section',
      { id: 'requests', 'aria-label': 'Resource requests', hidden: true },
      h('h2', { class: 'part' }, 'Resource requests'),
      this.text,
      this.charts.element,
    );
  }

  /** @param {Reporter} report */
  async update(report) {
    if (this.off || !this.pace.due) return;
    /** @type {Schemas['Capacities']} */
    let response;
    try {
      response = await this.page.get('capacity', { ...period(this.page.state.time), node: this.name });
    } catch (error) {
      const { status, message } = ownFailure(error);
      this.pace.after(failedPart);
      if ([403, 404].includes(status)) return;
      this.explain(h('p', { class: 'bad' }, `The query for the requests failed: ${message}`));
      return;
    }
    const { nodes, nodesError, coverage, to } = response;
    this.pace.after(coverage);
    if (!nodes) {
      this.explain(h('p', { class: 'soft' }, nodesError));
      return;
    }
    report('requests', coverage);
    const { all } = nodes;
    const sentence =
      `At ${moment(to)}, its ${count(all.pods, 'pod')} requested ${requestedText(all, 'cpu')}, ` +
      `and ${requestedText(all, 'memory')}.`;
    this.explain(all.nodes > 0 && h('p', {}, sentence));
    this.charts.element.hidden = false;
    this.charts.show(nodes, all, coverage, 'requested');
  }

  /** @param {Child} text replaces the content */
  explain(text) {
    replace(this.text, text);
    this.charts.element.hidden = true;
    this.element.hidden = false;
  }
}
