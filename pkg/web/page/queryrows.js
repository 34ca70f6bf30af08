// @ts-check
// The series of several results, with their names and colours.
import { unitOf } from './queryunit.js';

/**
 * @typedef {import('./queryrun.js').QueryRun} QueryRun
 * @typedef {object} Row
 * @property {QueryRun} run
 * @property {Unit} unit
 * @property {string} name Is the same for a series in both periods.
 * @property {string} label Its name in a legend.
 * @property {Labels} labels
 * @property {Sample[]} samples
 * @property {number[]} known
 * @property {string} [color]
 */

/** The number of colours. */
const colors = 6;

/** @param {string} text */
export const parse = text => Number(text.replace('Inf', 'Infinity'));

/**
 * @param {Labels} labels
 * @param {(name: string) => boolean} keep
 * @returns {string} a selector for some of the labels
 */
function selectorOf(labels, keep) {
  const { __name__: metric = '', ...others } = Object.fromEntries(
    Object.entries(labels).filter(([name]) => keep(name)),
  );
  const inner = Object.entries(others).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return metric && !inner.length ? metric : `${metric}{${inner.join(', ')}}`;
}

/**
 * @param {QueryRun[]} runs those of one expression
 * @returns {{rows: Row[], common: string}} a row for each series, named by the labels in which it differs from others,
 *   and a selector for the labels that all share
 */
export function rowsOf(runs) {
  const all = runs.flatMap(run => run.series).map(({ metric }) => metric);
  const [first = {}] = all;
  const hasSeveral = new Set(all.map(labels => JSON.stringify(labels))).size > 1;
  const shared = Object.keys(first).filter(name => hasSeveral && all.every(labels => labels[name] === first[name]));
  /** @param {string} name */
  const differs = name => !shared.includes(name);
  /**
   * @param {QueryRun} run
   * @param {Series} series
   */
  const rowOf = (run, { metric, values }) => {
    const own = new Set(
      Object.keys(metric)
        .filter(differs)
        .map(name => metric[name]),
    );
    const label = [run.letter, [...own].join(', ')].filter(Boolean).join(': ') || 'value';
    return {
      run,
      unit: run.unit ?? unitOf(run.tree),
      name: [run.letter, selectorOf(metric, differs)].filter(Boolean).join(': '),
      label: run.shift ? `${label} (${run.shift.name})` : label,
      labels: metric,
      samples: values,
      known: values.map(([, text]) => parse(text)).filter(value => !Number.isNaN(value)),
    };
  };
  const rows = runs.flatMap(run => run.series.map(series => rowOf(run, series)));
  const byName = Map.groupBy(rows, row => row.name);
  return { rows: [...byName.values()].flat(), common: shared.length ? selectorOf(first, name => !differs(name)) : '' };
}

/** @param {Row[]} rows */
const sizeOf = rows =>
  Math.max(
    0,
    ...rows
      .flatMap(row => row.known)
      .filter(Number.isFinite)
      .map(Math.abs),
  );

/**
 * Colours the largest series. Expressions take turns, so that one with small values gets a colour too.
 * @param {Row[]} rows those of one chart
 * @param {number} firstColor
 * @returns {Row[]} the rows in that order. A series has the same colour in both periods.
 */
export function colorLargest(rows, firstColor) {
  const pairs = [...Map.groupBy(rows, row => row.name).values()].map(pair => ({ pair, size: sizeOf(pair) }));
  pairs.sort((a, b) => b.size - a.size);
  const byLetter = Map.groupBy(pairs, ({ pair }) => pair[0].run.letter);
  const ranked = [...byLetter].flatMap(([letter, own]) => own.map(({ pair }, rank) => ({ pair, rank, letter })));
  ranked.sort((a, b) => a.rank - b.rank || a.letter.localeCompare(b.letter));
  for (const [i, { pair }] of ranked.slice(0, colors).entries()) {
    for (const row of pair) row.color = `line${((firstColor + i) % colors) + 1}`;
  }
  return ranked.flatMap(({ pair }) => pair);
}
