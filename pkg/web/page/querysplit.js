// @ts-check
// Rewrites a query so that its result has a series for each value of a label.
import { withoutRepeats } from './metricquery.js';
import { nodesOf, selectorsOf } from './queryunit.js';

/** @typedef {import('./queryunit.js').Expr} Expr */

const splittable = ['sum', 'avg', 'min', 'max', 'count'];

/** Series with different values of these labels must not be merged. */
const structural = ['le', 'quantile'];

/** These functions change or drop labels. */
const relabelling = /^(label_|absent|scalar$|vector$)/;

/** A sum of such metrics has no meaning. */
const notAdditive = /_(ratio|percent|utilization|celsius|seconds|max)$/;

/** Matches a string or a comment, or else captures a grouping or an aggregation. */
const token =
  /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|#.*|(\s*\bby\s*\([^)]*\))|(?<![\w:])(sum|avg|min|max|count)\s*(?:\bby\s*\([^)]*\)\s*)?(?=\()/gi;

/** @param {Expr | undefined} tree */
const aggregationsOf = tree => nodesOf(tree).filter(({ type }) => type === 'aggregation');

/** @param {string} label */
const quoted = label => (/^[a-z_]\w*$/i.test(label) ? label : JSON.stringify(label));

/**
 * @param {Expr} selector
 * @returns {string} its label matchers, including that of the name
 */
export const matchersOf = ({ matchers = [] }) =>
  matchers.map(({ name, type, value }) => quoted(name) + type + JSON.stringify(value)).join(', ');

/** @param {Expr} tree */
export const groupingOf = tree => aggregationsOf(tree)[0]?.grouping?.filter(label => !structural.includes(label));

/**
 * @param {Expr} tree
 * @returns {boolean} whether the query keeps its meaning with another grouping
 */
export function canSplit(tree) {
  const selectors = selectorsOf(tree);
  const aggregations = aggregationsOf(tree);
  if (!selectors.length) return false;
  if (!aggregations.length) {
    const [{ name = '', matchers = [] }] = selectors;
    const texts = matchers.map(matcher => matcher.name + matcher.type + JSON.stringify(matcher.value));
    if (withoutRepeats(name, texts.join(', '))) return false;
    return tree.type === 'vectorSelector' || ['rate', 'irate', 'increase'].includes(tree.func?.name ?? '');
  }
  /** @param {Expr} node */
  const setsLabels = ({ matching, func }) =>
    matching?.on || matching?.labels.length || relabelling.test(func?.name ?? '');
  /** @param {Expr} aggregation */
  const isSimple = ({ op = '', without, expr }) => splittable.includes(op) && !without && !aggregationsOf(expr).length;
  const aggregatesAll = aggregations.flatMap(selectorsOf).length === selectors.length;
  return aggregatesAll && aggregations.every(isSimple) && !nodesOf(tree).some(setsLabels);
}

/**
 * A label that selectors match differently is omitted: split by the status, each error ratio would be 100 %.
 * @param {Expr} tree
 * @param {string[]} available the labels of its series
 */
export function labelsToSplit(tree, available) {
  /** @param {string} label */
  const isMatchedAlike = label => {
    const conditions = selectorsOf(tree).map(({ matchers }) => matchers?.filter(({ name }) => name === label));
    return new Set(conditions.map(condition => JSON.stringify(condition))).size === 1;
  };
  return available.filter(label => label !== '__name__' && !structural.includes(label)).filter(isMatchedAlike);
}

/**
 * @param {string} query one that canSplit accepts
 * @param {Expr} tree
 * @param {string} label or '' for the total
 * @param {string[]} available the labels of its series
 */
export function split(query, tree, label, available) {
  /**
   * @param {string} op
   * @param {string[]} present
   */
  const grouped = (op, present) => {
    const labels = [...structural.filter(name => present.includes(name)), label].filter(Boolean);
    return labels.length ? `${op} by (${labels.map(quoted).join(', ')}) ` : op;
  };
  const aggregations = aggregationsOf(tree);
  if (!aggregations.length) {
    const op = available.includes('quantile') || notAdditive.test(tree.name ?? '') ? 'max' : 'sum';
    return grouped(op, available) + parenthesized(query);
  }
  return query.replace(token, (text, grouping, op) => {
    if (op) return grouped(op, aggregations.shift()?.grouping ?? []);
    return grouping ? '' : text;
  });
}

/** @param {string} query may end in a comment */
export const parenthesized = query => (query.includes('#') ? `(${query}\n)` : `(${query})`);
