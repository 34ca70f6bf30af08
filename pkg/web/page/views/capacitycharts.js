// @ts-check
// The charts of the allocatable, requested and used CPU and memory of some nodes.
import { Chart } from '../chart.js';
import { h } from '../dom.js';
import { curve, metrics } from '../ranking.js';

/** @typedef {NonNullable<Schemas['Capacities']['nodes']>} Nodes */
/** @typedef {Nodes['all']} Group */

export class CapacityCharts {
  /** @param {Page} page */
  constructor(page) {
    this.charts = {
      cpu: new Chart(page, metrics.cpu.title, metrics.cpu.unit),
      memory: new Chart(page, metrics.memory.title, metrics.memory.unit),
    };
    this.element = h('div', { class: 'pair' }, this.charts.cpu.element, this.charts.memory.element);
  }

  /**
   * Dots the lines if the coverage is incomplete, because the sums may then be too low.
   * @param {Nodes} nodes
   * @param {Group} group
   * @param {Coverage} coverage
   * @param {string} subject follows the name of the resource in a title
   */
  show({ start, step }, group, coverage, subject) {
    const size = group.cpu.usedPoints.length;
    const history = { first: start, last: start + (size - 1) * step, step, size, coverage };
    const isDotted = !coverage.complete;
    for (const metric of /** @type {Metric[]} */ (['cpu', 'memory'])) {
      const { allocatablePoints, requestedPoints, usedPoints } = group[metric];
      const lines = [
        { label: 'allocatable, ready or not', color: 'soft', values: curve(allocatablePoints), isDotted },
        { label: 'requested', color: 'line2', values: curve(requestedPoints), isDotted },
        { label: 'used by pods', color: 'line1', values: curve(usedPoints), isDotted },
      ];
      this.charts[metric].show({ title: `${metrics[metric].title} ${subject}`, history, lines });
    }
  }
}
