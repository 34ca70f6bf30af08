// @ts-check
// The query that suits the type of a metric.

/** @typedef {Record<string, {type: string, help: string}[] | undefined>} Metadata That of /api/v1/metadata, by family. */
/** @typedef {{name: string, type: string, help: string}} Described */

/**
 * @param {string} name
 * @param {Metadata} metadata
 * @returns {Described} Without metadata, as for a target that is gone, the name suggests the type.
 */
export function describe(name, metadata) {
  const family = name.replace(/_(bucket|sum|count|total)$/, '');
  const { type = 'unknown', help = '' } = metadata[name]?.[0] ?? metadata[family]?.[0] ?? {};
  const isKnown = type !== 'unknown' && (Object.hasOwn(metadata, name) || type !== 'gauge');
  if (isKnown || name === family || name.includes(':')) return { name, type, help };
  return { name, type: name.endsWith('_bucket') ? 'histogram' : 'counter', help };
}

/**
 * @param {string} name
 * @param {string} matchers
 */
export function selectorFor(name, matchers) {
  const isPlain = /^[a-z_:][\w:]*$/i.test(name);
  if (isPlain) return matchers ? `${name}{${matchers}}` : name;
  return `{${[JSON.stringify(name), matchers].filter(Boolean).join(', ')}}`;
}

/**
 * @param {string} name
 * @returns {boolean} whether the metric has series for pods beside those of their containers
 */
const countsPodsTwice = name => /^container_(cpu|memory|fs|pressure|spec)_/.test(name);

/**
 * @param {string} name
 * @param {string} matchers
 * @returns {string} the further matcher that a sum of the series needs, or ''
 */
export function withoutRepeats(name, matchers) {
  const choosesLevel = /\b(container|id|image)\s*(=|!=\s*(""|''))/.test(matchers);
  if (countsPodsTwice(name) && !choosesLevel) return 'container!=""';
  // The sum of all modes is constant.
  return name === 'node_cpu_seconds_total' && !/\bmode\b/.test(matchers) ? 'mode!="idle"' : '';
}

/** @param {string[]} labels */
const sumBy = labels => (labels.length ? `sum by (${labels.join(', ')}) ` : 'sum');

/**
 * @param {Described} metric
 * @param {{matchers?: string, by?: string[]}} [selection] by has the labels that a sum keeps.
 * @returns {{query: string, about: string}} about names the result, unless that is the metric's own value.
 */
export function queryFor({ name, type }, { matchers = '', by = [] } = {}) {
  const selected = [matchers, withoutRepeats(name, matchers)].filter(Boolean).join(', ');
  const rate = (metric = name, labels = by) => `${sumBy(labels)}(rate(${selectorFor(metric, selected)}[5m]))`;
  const isDistribution = type === 'histogram' || type === 'summary';
  if (isDistribution && name.endsWith('_bucket')) {
    return { query: `histogram_quantile(0.95, ${rate(name, ['le', ...by])})`, about: '95th percentile' };
  }
  if (isDistribution && name.endsWith('_sum')) {
    return { query: `${rate()} / ${rate(name.replace(/_sum$/, '_count'))}`, about: 'mean' };
  }
  if (name === 'node_cpu_seconds_total') return { query: rate(name, ['mode', ...by]), about: 'rate' };
  if (type === 'counter' || (isDistribution && name.endsWith('_count'))) return { query: rate(), about: 'rate' };
  return { query: selectorFor(name, selected), about: '' };
}
