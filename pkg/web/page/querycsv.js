// @ts-check
// The results of queries as CSV, with a line for each sample.
import { saveRecords } from './csv.js';

/**
 * The columns are those of the plugin. Further ones at the end distinguish several expressions or periods.
 * @param {import('./queryrows.js').Row[]} rows
 */
export function saveSeries(rows) {
  const labels = [...new Set(rows.flatMap(row => Object.keys(row.labels)))].sort();
  const names = [...labels.filter(name => name === '__name__'), ...labels.filter(name => name !== '__name__')];
  const hasSeveral = rows.some(({ run }) => run.letter || run.shift);
  const header = [...names, 'time', 'value', ...(hasSeveral ? ['expression', 'period'] : [])];
  const records = rows.flatMap(({ labels: own, samples, run }) => {
    const values = names.map(name => own[name]);
    const origin = hasSeveral ? [run.letter, run.shift?.name] : [];
    return samples.map(([time, value]) => [...values, time - (run.shift?.seconds ?? 0), value, ...origin]);
  });
  const isPartial = rows.some(({ run }) => run.isTruncated || run.warnings.length > 0);
  saveRecords(isPartial ? 'query-incomplete' : 'query', [header, ...records]);
}
