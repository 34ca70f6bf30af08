// @ts-check
// Whether the requests fit the nodes, for the cluster and by a label, and what namespaces have requested and used.
import { period } from '../api.js';
import { h, replace } from '../dom.js';
import { Pace } from '../ranking.js';
import { CapacityHours } from './capacityhours.js';
import { CapacityNodes } from './capacitynodes.js';

/** The least number of slots between two queries, because each reads the whole time range on all nodes. */
const slots = 4;

export class CapacityView {
  refusal = h('div');
  hasHistory = false;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.pace = new Pace(page.state.time, slots);
    this.nodes = new CapacityNodes(page);
    this.hours = new CapacityHours(page);
    this.element = h(
      'div',
      { id: 'capacity' },
      h('h1', {}, 'Capacity'),
      this.refusal,
      this.nodes.element,
      this.hours.element,
    );
  }

  /** @param {Reporter} report */
  async update(report) {
    if (!this.pace.due) return;
    const { time, options } = this.page.state;
    const { nodeLabel, namespaceLabel } = options;
    const parameters = { ...period(time), ...(nodeLabel && { nodeLabel }) };
    // The fit needs no history, which takes long to read in a large cluster.
    if (!this.hasHistory) this.nodes.show(await this.page.get('capacity', { ...parameters, history: false }));
    /** @type {Schemas['Capacities']} */
    const response = await this.page.get('capacity', { ...parameters, ...(namespaceLabel && { namespaceLabel }) });
    this.hasHistory = true;
    this.pace.after(response.coverage);
    report('capacity', response.coverage);
    replace(this.refusal, response.nodesError && h('p', { class: 'fate' }, response.nodesError));
    this.nodes.show(response);
    this.hours.show(response);
  }
}
