// Series over time, all on the same steps. Values that are unknown are NaN.
import { now } from './api.js';

// resolution is the length of a slot in seconds, as the server is set.
export const resolution = Number(document.querySelector('meta[name=resolution]').content);

// shownAfter is how many seconds after its start aggregators show a slot.
const shownAfter = 0.6 * resolution + Math.min(resolution / 15, 1);

// newestSlot returns the slot that aggregators show now.
export const newestSlot = () => Math.floor((now() - shownAfter) / resolution) * resolution;

// untilNextSlot returns how many seconds remain until the next slot is shown. The
// twentieth is for clocks that differ.
export const untilNextSlot = () => newestSlot() + 1.05 * resolution + shownAfter - now();

const steps = [1, 5, 10, 15, 20, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200];

// stepFor returns the shortest step, in seconds, that divides a time into no more than
// so many points. Steps from 900 on are multiples of any resolution.
export const stepFor = (seconds, points) => steps.find(step => step % resolution === 0 && seconds / step <= points) ?? 7200;

// A History keeps the series of a query: it asks for the whole time first, and then only
// for what is new.
export class History {
  // read yields [key, points] of an answer, and when a container started.
  constructor(time, points, read) {
    this.time = time;
    this.step = stepFor(time.seconds, points);
    this.read = read;
    this.size = Math.floor(time.seconds / this.step) + 1;
    this.first = 0; // the first step, in Unix seconds
    this.asked = 0; // up to when it has asked
    this.series = new Map();
    this.starts = new Map();
  }

  get last() { return this.first + (this.size - 1) * this.step; }

  // due reports whether there can be something new.
  get due() { return !this.asked || (!this.time.start && newestSlot() >= this.asked + this.step); }

  // update asks, with get(parameters), and returns the answer.
  async update(get) {
    const parameters = { step: this.step };
    if (this.time.start) {
      parameters.start = this.time.start;
      parameters.end = this.time.end;
    } else if (this.asked) {
      // The step that had not ended, and the one before: nodes may have been late. What is
      // older than the whole time is not needed any more.
      parameters.start = Math.max(this.asked - this.step, Math.floor((newestSlot() - this.time.seconds) / this.step) * this.step);
    } else {
      parameters.window = this.time.seconds;
    }
    const answer = await get(parameters);
    const end = this.time.end ?? newestSlot();
    this.moveTo(Math.floor(end / this.step) * this.step);
    this.asked = this.last;
    this.coverage = answer.coverage;
    for (const [key, points, starts = []] of this.read(answer)) {
      this.put(key, points);
      if (starts.length) this.starts.set(key, new Set([...this.starts.get(key) ?? [], ...starts]));
    }
    return answer;
  }

  // moveTo makes a step the last one, and forgets what is older than the first.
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

  // values returns a series' column; all unknown if there is none.
  values(key, name) { return this.series.get(key)?.[name] ?? new Float64Array(this.size).fill(NaN); }

  // rate returns by how much a counter grew per second. It divides by the time between
  // the kubelet's measurements, as these are not as evenly apart as slots are. Some
  // counters are read every fourth slot: their rate holds for the slots in between.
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

  // restarts returns when a container started that had run before.
  restarts(key) {
    const first = this.values(key, 'memory').findIndex(value => !Number.isNaN(value));
    // Within its first step, only an earlier start tells that it had.
    return [...this.starts.get(key) ?? []].sort((a, b) => a - b).filter((start, i) => first >= 0 && start >= this.first + (i > 0 ? 0 : first + 1) * this.step);
  }
}

// add returns the sum of series, and how many of them are known in each step.
export function add(all, size) {
  const sum = new Float64Array(size).fill(NaN), known = new Uint32Array(size);
  for (const values of all) {
    for (let i = 0; i < size; i++) {
      if (Number.isNaN(values[i])) continue;
      sum[i] = known[i]++ ? sum[i] + values[i] : values[i];
    }
  }
  return { sum, known };
}

export const newest = values => values.findLast(value => !Number.isNaN(value)) ?? NaN;
export const mean = values => values.reduce((sum, value) => sum + value, 0) / values.length;
// highest returns the highest of values, 0 if none is known.
export const highest = values => values.reduce((top, value) => value > top ? value : top, 0);

// quantile returns the smallest value that a share of the values do not exceed.
export function quantile(values, share) {
  const known = values.filter(value => !Number.isNaN(value)).sort();
  return known.length ? known[Math.ceil(share * known.length) - 1] : NaN;
}
