// Statistics over the selected period from /api/v1/top, and their columns in a
// table.
import { period } from './api.js';
import { allAnswered } from './coverage.js';
import { fileName, saveCSV } from './csv.js';
import { h } from './dom.js';
import { Retry, highest, newest, newestSlot, resolution } from './history.js';
import { usageColumns } from './records.js';
import { daysOf } from './state.js';
import { spark } from './spark.js';
import { usage } from './table.js';
import { brief, bytes, cores, duration, moment, withUnit } from './units.js';

export const metrics = {
  cpu: { title: 'CPU', unit: cores },
  memory: { title: 'Memory', unit: bytes },
};

// A Pace schedules a query of a whole period. Its cost grows with the period and
// the cluster, so it is repeated every slot only up to an hour of 200 nodes, and
// at least every 120 slots for each of its days. A past period is not repeated.
// An incomplete response is retried in either case. least is the fewest slots
// between two complete responses.
export class Pace {
  next = 0;

  constructor(time, least = 1) { Object.assign(this, { time, least, retry: new Retry(time) }); }

  get due() { return newestSlot() >= this.next; }

  after(coverage) {
    this.slots = Math.min(120 * daysOf(this.time), Math.ceil(Math.max(this.least, this.time.seconds / 3600 * Math.max(1, coverage.expected / 200))));
    this.retry.after(coverage);
    this.next = Math.min(this.retry.at, this.time.start ? Infinity : newestSlot() + this.slots * resolution);
  }
}

// curve converts the points of a response to values, where NaN is unknown.
export const curve = (points = []) => Float64Array.from(points, value => value ?? NaN);

// toRow adds an item's statistics as the fields cpu, cpuMean, cpuPeak, cpuChange
// and cpuPast, and the same for memory.
export function toRow(item) {
  const row = { ...item, key: [item.namespace, item.kind, item.name, item.container].join('/') };
  for (const metric of Object.keys(metrics)) {
    const { last = NaN, mean = NaN, peak = NaN, change = NaN, peakAt, peakAtMost, p95, points } = item[metric] ?? {};
    Object.assign(row, { [metric]: last, [`${metric}Mean`]: mean, [`${metric}Peak`]: peak, [`${metric}PeakAt`]: peakAt, [`${metric}Change`]: change, [`${metric}Past`]: curve(points) });
    row[`${metric}PeakAtMost`] = peakAtMost;
    row[`${metric}P95`] = p95;
  }
  return row;
}

// saveRanking queries a whole ranking, and saves the rows that select(rows) returns. A table may have only the first
// rows, and lacks their percentiles.
export async function saveRanking(page, level, filter, select) {
  const { items, coverage, statesError } = await page.get(`top/${level}`, { ...filter, ...period(page.state.time), limit: 0 });
  const columns = usageColumns(level !== 'nodes' && !statesError);
  saveCSV({ name: fileName(level, coverage), columns }, select(items.map(toRow)));
}

// order returns the parameters that rank like a column of statColumns.
export function order(column) {
  const [, sort = 'name', by = 'last'] = column.match(/^(cpu|memory)(Mean|Peak|Change)?$/) ?? [];
  return { sort, by: by.toLowerCase() };
}

// statColumns returns the columns of both metrics. A narrow screen shows only
// the peak and the statistic of the column sorted. share(row, metric) is the
// used share of a capacity.
export function statColumns(time, rows, sorted, share = () => NaN) {
  const { by } = order(sorted), second = by === 'peak' ? 'last' : by;
  return Object.entries(metrics).flatMap(([metric, { title, unit }]) => {
    const column = (name, cell = row => brief(unit, row[metric + name])) =>
      ({ key: metric + name, title: `${title} ${name.toLowerCase()}`, number: true, value: row => row[metric + name], cell });
    const past = row => row[`${metric}Past`];
    const growth = row => metric === 'memory' && row.growth && h('small', { class: 'below warm growth' }, row.growth);
    const columns = {
      last: usage({ key: metric, title, unit, rows, share: row => share(row, metric) }),
      mean: column('Mean'),
      peak: column('Peak', row => peakCell(row, metric)),
      change: time.start ? column('Change', row => [brief(unit, row[`${metric}Change`]), spark(past(row), `${title} over time`), growth(row)])
        : { ...column('Change', row => [trend(past(row), unit), growth(row)]), title: `over ${duration(time.seconds)}`, class: 'trend' },
    };
    return Object.entries(columns).map(([name, one]) => ({ ...one, class: one.class ?? (name === 'peak' || name === second ? 'stat' : 'stat minor') }));
  });
}

// peakCell shows a peak, and its bound if that is visibly higher.
/**
 * @param {Record<string, any>} row
 * @param {string} metric
 */
function peakCell(row, metric) {
  const { unit } = metrics[metric];
  const at = row[`${metric}PeakAt`];
  const peak = brief(unit, row[`${metric}Peak`]);
  const bound = brief(unit, row[`${metric}PeakAtMost`] ?? row[`${metric}Peak`]);
  return [
    h('span', { title: at && `at ${moment(at, true)}` }, peak),
    bound !== peak && h('small', { class: 'below bound', title: 'Not all samples were compared. A shorter time range narrows this bound.' },
      'at most ', h('span', { class: 'short' }, bound)),
  ];
}

// trend returns a sparkline, unless no value is known.
const trend = (values, unit) => Number.isNaN(newest(values)) ? '' : spark(values, `over time, at most ${withUnit(unit, highest(values))}`);

// ending describes an item without samples at the end of the period. It may
// still exist if its node did not respond, or if it waits for another restart.
export function ending({ gone, last, node, restarts }, coverage) {
  if (!gone) return '';
  const certain = allAnswered(coverage) || (node && !coverage.notListed && !coverage.missing.some(entry => entry.node === node));
  return [certain && (restarts ? 'not running' : 'gone'), last && `last seen ${moment(last)}`].filter(Boolean).join(', ');
}
