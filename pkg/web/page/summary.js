// @ts-check
// A few current figures of the cluster, or of the namespaces that the user may see.
import { now, ownFailure } from './api.js';
import { absent } from './coverage.js';
import { h, replace } from './dom.js';
import { alertsPath } from './problems.js';
import { failedPart } from './status.js';
import { brief, bytes, cores, percent, withUnit } from './units.js';

/** @typedef {{cpu?: number, memory?: number}} Amounts */

/** Paces the refreshes of a large cluster. */
const nodesPerSecond = 100;

const unknown = 'unknown';

/** @param {number[]} values */
const sum = values => values.reduce((total, value) => total + value, 0);

/** @param {number} number */
const formatted = number => number.toLocaleString('en');

/**
 * @param {string} title
 * @param {Child} value
 * @param {Child} [detail]
 */
const figure = (title, value, detail) =>
  h('div', {}, h('dt', {}, title), h('dd', {}, h('b', {}, value), detail && [' ', h('small', {}, detail)]));

/** Summary is hidden for a fixed time range, which its figures would not describe. */
export class Summary {
  /** @type {Schemas['Namespaces'] | undefined} It is unset if the last query failed. */
  namespaces;
  /** The earliest time of the next query, in Unix seconds. */
  due = 0;
  element = h('dl', { id: 'summary', hidden: true });

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.off = Boolean(page.state.time.end);
  }

  /** @param {Reporter} report */
  async update(report) {
    if (this.off || now() < this.due) return;
    try {
      /** @type {Schemas['Namespaces']} */
      const response = await this.page.get('namespace', { latest: true });
      this.namespaces = response;
      this.due = now() + response.coverage.expected / nodesPerSecond;
      report('summary', response.coverage);
    } catch (error) {
      this.namespaces = undefined;
      if (ownFailure(error).status !== 403) report('summary', failedPart);
    }
  }

  /**
   * @param {Schemas['Nodes'] | undefined} nodes the current values, unless the user may not see nodes
   * @param {Schemas['Problems'] | undefined} problems
   */
  show(nodes, problems) {
    if (this.off) return;
    const usage = [this.usageFigure('CPU', 'cpu', cores, nodes), this.usageFigure('Memory', 'memory', bytes, nodes)];
    for (const element of usage) element.className = 'usage';
    this.element.hidden = false;
    replace(this.element, nodes && nodeFigure(nodes), this.podFigure(), usage, this.alertFigure(problems));
  }

  podFigure() {
    const title = 'Running pods';
    if (!this.namespaces) return figure(title, unknown);
    const { namespaces, coverage } = this.namespaces;
    const pods = sum(namespaces.map(namespace => namespace.pods));
    if (!absent(coverage)) return figure(title, formatted(pods));
    return pods ? figure(title, formatted(pods), 'or more') : figure(title, unknown);
  }

  /**
   * @param {string} title
   * @param {Metric} metric
   * @param {Unit} unit
   * @param {Schemas['Nodes']} [nodes]
   */
  usageFigure(title, metric, unit, nodes) {
    const coverage = (nodes ?? this.namespaces)?.coverage;
    /** @type {{metrics?: Amounts[], allocatable?: Amounts}[]} */
    const parts = nodes?.nodes ?? this.namespaces?.namespaces ?? [];
    const known = parts.filter(part => part.metrics?.at(-1)?.[metric] !== undefined);
    if (!coverage || !known.length) return figure(title, unknown);
    const used = sum(known.map(part => part.metrics?.at(-1)?.[metric] ?? 0));
    const allocatable = sum(known.map(part => part.allocatable?.[metric] ?? NaN));
    const isPartial = absent(coverage) > 0 || known.length < parts.length;
    if (!allocatable) return figure(title, brief(unit, used), isPartial && 'or more');
    const amounts = `${brief(unit, used)} of ${brief(unit, allocatable)}`;
    return figure(title, withUnit(percent, used / allocatable), amounts + (isPartial ? ', without missing nodes' : ''));
  }

  /** @param {Schemas['Problems'] | undefined} problems */
  alertFigure(problems) {
    const title = 'Firing alerts';
    if (!problems || problems.unchecked?.some(({ types }) => types.includes('alert'))) return figure(title, unknown);
    if (!problems.alerting) return figure('Alerts', 'off');
    const href = this.page.link(...alertsPath());
    return figure(title, h('a', { href, 'data-key': 'alerts' }, formatted(problems.alerting.firing)));
  }
}

/** @param {Schemas['Nodes']} nodes */
function nodeFigure({ coverage }) {
  const missing = absent(coverage);
  const reporting = h('span', { class: missing > 0 && 'bad' }, formatted(coverage.expected - missing));
  return figure('Nodes reporting', reporting, `of ${formatted(coverage.expected)}`);
}
