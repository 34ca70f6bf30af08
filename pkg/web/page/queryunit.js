// @ts-check
// What the syntax tree of a query implies: the metrics that it reads, and the unit of its result.
import { bytes, bytesPerSecond, finePercent, plain, seconds, wholeCores } from './units.js';

/**
 * @typedef {object} Expr A node in the result of /api/v1/parse_query.
 * @property {string} type
 * @property {string} [name] That of a selector's metric.
 * @property {{name: string, type: string, value: string}[]} [matchers]
 * @property {number} [offset]
 * @property {string} [op]
 * @property {string[]} [grouping]
 * @property {boolean} [without]
 * @property {{on: boolean, labels: string[]} | null} [matching]
 * @property {boolean} [bool]
 * @property {{name: string}} [func]
 * @property {Expr[]} [args]
 * @property {Expr} [expr]
 * @property {Expr} [lhs]
 * @property {Expr} [rhs]
 */

/**
 * @typedef {'bytes' | 'bytes/s' | 'seconds' | 'cpu seconds' | 'cores' | 'share' | 'seconds/s' | 'events'
 *   | 'events/s' | ''} Quantity '' is unknown.
 */

/** @type {Record<Quantity, Unit>} */
const units = {
  bytes,
  'bytes/s': bytesPerSecond,
  seconds,
  'cpu seconds': seconds,
  cores: wholeCores,
  share: finePercent,
  'seconds/s': plain,
  events: plain,
  'events/s': plain,
  '': plain,
};

/**
 * The naming conventions of metrics. The first match counts.
 * @type {[RegExp, Quantity][]}
 */
const conventions = [
  [/cpu_(usage_)?seconds_total$/, 'cpu seconds'],
  [/_(time|timestamp)_seconds$/, ''],
  [/_seconds(_total|_sum)?$/, 'seconds'],
  [/_bytes(_total|_sum)?$/, 'bytes'],
  [/_cores$/, 'cores'],
  [/_ratio$/, 'share'],
  [/_(total|count)$/, 'events'],
];

/** @type {Partial<Record<Quantity, Quantity>>} */
const rates = { bytes: 'bytes/s', 'cpu seconds': 'cores', seconds: 'seconds/s', events: 'events/s' };

/** @type {Partial<Record<Quantity, Quantity>>} the result of dividing a rate by that of events */
const perEvent = { 'bytes/s': 'bytes', 'seconds/s': 'seconds', cores: 'seconds' };

/** These functions and aggregations keep the unit of their series. */
const keeping = new Set(
  `sum avg min max topk bottomk quantile stddev abs ceil floor round clamp clamp_max clamp_min delta idelta increase
  predict_linear label_join label_replace sort sort_desc avg_over_time first_over_time last_over_time max_over_time
  min_over_time quantile_over_time`.split(/\s+/),
);

/**
 * @param {Expr | undefined} node
 * @returns {Expr[]} the node and its descendants, from left to right
 */
export function nodesOf(node) {
  if (!node) return [];
  const children = [node.expr, node.lhs, node.rhs, ...(node.args ?? [])];
  return [node, ...children.flatMap(nodesOf)];
}

/** @param {Expr | undefined} node */
export const selectorsOf = node => nodesOf(node).filter(({ matchers }) => matchers);

/**
 * @param {Expr | undefined} node
 * @returns {string[]} the names of the metrics in its selectors
 */
export const metricsOf = node => [...new Set(selectorsOf(node).flatMap(({ name }) => name || []))];

/** @param {Expr | undefined} node */
export const unitOf = node => units[quantityOf(node)];

/**
 * @param {string} [quantity] as in a URL
 * @returns {Unit | undefined} nothing for an unknown quantity
 */
export const unitNamed = quantity => (quantity ? new Map(Object.entries(units)).get(quantity) : undefined);

/** @param {string} metric */
const quantityOfMetric = metric => conventions.find(([pattern]) => pattern.test(metric))?.[1] ?? '';

/**
 * @param {Expr | undefined} node
 * @returns {Quantity}
 */
function quantityOf(node) {
  switch (node?.type) {
    case 'vectorSelector':
    case 'matrixSelector':
      return quantityOfMetric(node.name ?? '');
    case 'parenExpr':
    case 'unaryExpr':
    case 'subquery':
      return quantityOf(node.expr);
    case 'aggregation':
      return keeping.has(node.op ?? '') ? quantityOf(node.expr) : '';
    case 'call':
      return quantityOfCall(node.func?.name ?? '', node.args ?? []);
    case 'binaryExpr':
      return node.bool ? '' : quantityOfOperation(node);
    default:
      return '';
  }
}

/**
 * @param {string} name
 * @param {Expr[]} args
 * @returns {Quantity}
 */
function quantityOfCall(name, args) {
  const series = args[name.includes('quantile') ? 1 : 0];
  if (name === 'histogram_quantile') return quantityOfMetric(metricsOf(series)[0]?.replace(/_bucket$/, '') ?? '');
  if (['rate', 'irate', 'deriv'].includes(name)) return rates[quantityOf(series)] ?? '';
  return keeping.has(name) ? quantityOf(series) : '';
}

/**
 * A factor may convert a unit, so a product has none.
 * @param {Expr} operation
 * @returns {Quantity}
 */
function quantityOfOperation({ op = '', lhs, rhs }) {
  const left = quantityOf(lhs);
  const right = quantityOf(rhs);
  if (['==', '!=', '<', '<=', '>', '>=', 'and', 'unless'].includes(op)) return left;
  if (op === '/' && right === 'events/s' && left !== right) return perEvent[left] ?? '';
  if (left !== right) return '';
  // Events of different kinds, such as queries per request, are no share.
  const mixesEvents = left.startsWith('events') && `${metricsOf(lhs)}` !== `${metricsOf(rhs)}`;
  if (op === '/' && mixesEvents) return '';
  if (op === '/') return left ? 'share' : '';
  return ['+', '-', 'or'].includes(op) ? left : '';
}
