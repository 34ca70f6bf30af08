// Time series with common steps. Unknown values are NaN.
import { now } from './api.js';
import { merge, returned, since, withGaps } from './coverage.js';
import { daysOf } from './state.js';

// resolution is the server's sampling interval, in seconds.
export const resolution = Number(document.querySelector('meta[name=resolution]').content);

// shownAfter is the delay after which aggregators serve a slot, in seconds. It
// matches model.VisibleFrom.
const shownAfter = 0.6 * resolution + Math.min(resolution / 15, 1);

// newestSlot returns the newest slot that aggregators serve.
export const newestSlot = () => Math.floor((now() - shownAfter) / resolution) * resolution;

// untilNextSlot returns the seconds until the next slot is served, plus 5 % of
// a slot for clock skew.
export const untilNextSlot = () => newestSlot() + 1.05 * resolution + shownAfter - now();

// pressures names the counters of the time in which work waited.
export const pressures = { psiCpuSome: 'CPU', psiMemorySome: 'memory', psiIoSome: 'I/O' };

const steps = [1, 5, 10, 15, 20, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200];

// stepFor returns the shortest step, in seconds, that divides a range into at
// most that many points. Steps of 900 and more are multiples of every
// resolution.
export const stepFor = (seconds, points) => steps.find(step => step % resolution === 0 && seconds / step <= points)
  ?? 7200 * Math.ceil(seconds / 7200 / points);

// stepsOf returns the times at which a PromQL query is evaluated for a time
// range. Those of a live range are multiples of the step, so that the aggregator
// can use its cache.
/** @param {Time} time */
export function stepsOf({ end, seconds }, points) {
  const step = Math.max(stepFor(seconds, points), Math.floor(seconds / points / 7200) * 7200), size = Math.floor(seconds / step) + 1;
  const last = end ?? Math.floor(newestSlot() / step) * step;
  return { first: last - (size - 1) * step, last, step, size };
}

// readSteps returns the finite values of a PromQL series by step.
export function readSteps(samples, { first, step, size }) {
  const values = new Float64Array(size).fill(NaN);
  for (const [time, text] of samples) values[Math.round((time - first) / step)] = Number(text);
  return values;
}

// A Retry schedules the repetition of a query whose response lacked nodes. The
// delay doubles from 1 slot to 16, because a node may be down for days and the
// query may be expensive. It is multiplied by the days of the time range.
export class Retry {
  slots = 0;
  at = Infinity;

  constructor(time) { this.days = daysOf(time); }

  get due() { return newestSlot() >= this.at; }

  after({ complete }) {
    this.slots = complete ? 0 : Math.min(16, 2 * this.slots || 1);
    this.at = complete ? Infinity : newestSlot() + this.slots * this.days * resolution;
  }
}

// A History caches the series of a query. It fetches the whole range once, and
// then only the new steps and those that lacked a node that has returned.
// coverage is that of all cached steps.
export class History {
  // read(response) yields [key, points, container start times] for each series.
  constructor(time, points, read) {
    this.time = time;
    this.step = stepFor(time.seconds, points);
    this.read = read;
    this.size = Math.floor(time.seconds / this.step) + 1;
    this.first = 0; // the first step, in Unix seconds
    this.fetchedTo = 0; // the last step that was fetched
    this.partial = []; // {from, to, coverage} of each fetch that lacked data or used copies, oldest first
    this.retry = new Retry(time);
    this.series = new Map();
    this.starts = new Map();
  }

  get last() { return this.first + (this.size - 1) * this.step; }

  // due reports whether new data can be available.
  get due() { return !this.fetchedTo || this.retry.due || (!this.time.start && newestSlot() >= this.fetchedTo + this.step); }

  // update fetches new steps with get(parameters) and returns the last response.
  async update(get) {
    let response;
    if (this.time.start || !this.fetchedTo) {
      response = await this.fetch(get, 0);
    } else {
      // Fetch the unfinished step again, and the one before, because nodes may
      // have been late. If they have no such pod, earlier steps may.
      response = await this.fetch(get, this.fetchedTo - this.step).catch(error => error.status === 404 ? this.fetch(get, 0) : Promise.reject(error));
      const lacked = this.partial.find(({ coverage }) => returned(coverage, response.coverage));
      if (lacked) response = await this.fetch(get, lacked.from);
    }
    this.retry.after(this.coverage);
    return response;
  }

  // fetch fetches the steps from a time to the end of the range, or all steps
  // if from is 0.
  async fetch(get, from) {
    const { start, end, seconds } = this.time, { step } = this;
    // Never fetch steps before the start of the range.
    const range = start ? { start, end } : from ? { start: Math.max(from, Math.floor((newestSlot() - seconds) / step) * step) } : { window: seconds };
    const response = await get({ step, ...range }), { coverage } = response;
    this.moveTo(Math.floor((end ?? newestSlot()) / step) * step);
    this.fetchedTo = this.last;
    this.partial = this.partial.filter(old => old.from < from && old.to >= this.first);
    this.coverage = merge([coverage, ...this.partial.map(old => since(old.coverage, this.first))]);
    if (!coverage.complete || withGaps(coverage) || coverage.fromCopies) this.partial.push({ from, to: this.last, coverage });
    for (const [key, points, starts = []] of this.read(response)) {
      this.put(key, points);
      if (starts.length) this.starts.set(key, new Set([...this.starts.get(key) ?? [], ...starts]));
    }
    return response;
  }

  // moveTo advances the range to end at last, and drops the steps before it.
  moveTo(last) {
    const by = Math.round((last - this.last) / this.step);
    if (by > 0 && this.first) {
      for (const columns of this.series.values()) {
        for (const values of Object.values(columns)) {
          values.copyWithin(0, by);
          values.fill(NaN, Math.max(0, this.size - by));
        }
      }
    }
    if (by > 0 || !this.first) this.first = last - (this.size - 1) * this.step;
  }

  put(key, points) {
    let columns = this.series.get(key);
    if (!columns) this.series.set(key, columns = {});
    for (const point of points) {
      const i = (point.timestamp - this.first) / this.step;
      if (i < 0 || i >= this.size) continue;
      for (const name in point) {
        if (name !== 'timestamp') (columns[name] ??= new Float64Array(this.size).fill(NaN))[i] = point[name];
      }
    }
  }

  // values returns a column of a series, or all NaN if there is none.
  values(key, name) { return this.series.get(key)?.[name] ?? new Float64Array(this.size).fill(NaN); }

  // rate returns a counter's increase per second. It divides by the time
  // between the kubelet's measurements, which are less evenly spaced than
  // slots. Some counters are read only every fourth slot; their rate also
  // applies to the slots in between.
  rate(key, name) {
    const values = this.values(key, name), measured = this.values(key, 'measured');
    const rates = new Float64Array(this.size).fill(NaN);
    let before = -1;
    for (let i = 0; i < this.size; i++) {
      if (Number.isNaN(values[i]) || measured[i] === measured[before]) continue;
      const gap = (i - before) * this.step;
      if (before >= 0 && values[i] >= values[before] && gap <= Math.max(2 * this.step, 5 * resolution)) {
        rates.fill((values[i] - values[before]) / (measured[i] - measured[before]), before + 1, i + 1);
      }
      before = i;
    }
    return rates;
  }

  // networkRate is rate for a counter that is read every fourth slot. Its last
  // value in a step is then older than the step's last measurement, by the same
  // time in all whole steps. The last step with samples may be partial, so it has
  // no rate.
  networkRate(key, name) {
    const rates = this.rate(key, name), last = this.values(key, 'measured').findLastIndex(value => !Number.isNaN(value));
    if (this.step > resolution && last >= 0) rates[last] = NaN;
    return rates;
  }

  // restarts returns the times at which a container restarted.
  restarts(key) {
    const first = this.values(key, 'memory').findIndex(value => !Number.isNaN(value));
    // A start within the first step with samples is a restart only if there is
    // an earlier start.
    return [...this.starts.get(key) ?? []].sort((a, b) => a - b).filter((start, i) => first >= 0 && start >= this.first + (i > 0 ? 0 : first + 1) * this.step);
  }
}

export const newest = values => values.findLast(value => !Number.isNaN(value)) ?? NaN;
export const mean = values => values.reduce((sum, value) => sum + value, 0) / values.length;
// highest returns the highest of values, 0 if none is known.
export const highest = values => values.reduce((top, value) => value > top ? value : top, 0);

// quantile returns the nearest-rank quantile of the known values.
export function quantile(values, share) {
  const known = values.filter(value => !Number.isNaN(value)).sort();
  return known.length ? known[Math.ceil(share * known.length) - 1] : NaN;
}
