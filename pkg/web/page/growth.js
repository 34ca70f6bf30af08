// @ts-check
// The steady growth of memory and volumes, and when it reaches a limit.
import { node as agent, now, ownFailure } from './api.js';
import { Pace } from './ranking.js';
import { here } from './state.js';
import { failedPart } from './status.js';
import { brief, bytes, day, moment } from './units.js';

/** @typedef {Schemas['Growths']['containers'][number]} GrowingContainer */

/** Limits the pods of a query, because nodes read a day of each. */
export const maxPods = 50;

/** The least number of slots between two queries. Growth takes half an hour to show. */
const slots = 20;

/**
 * @param {number} time in Unix seconds
 * @returns {string} the time, with a precision that falls with its distance
 */
export function estimate(time) {
  if (time - now() > 300 * 86400) return 'a year or more from now';
  return time - now() > 48 * 3600 ? day(time) : moment(Math.round(time / 600) * 600);
}

/**
 * @param {Growth} growth of memory
 * @returns {string} a phrase such as "grows by 117 MiB an hour, and reaches its limit at about 19:00 if that continues"
 */
export function growsBy({ perHour, fullAt }) {
  const isPast = (here().time.end ?? Infinity) < now() - 600;
  const [grows, reaches] = isPast ? ['grew', 'would have reached'] : ['grows', 'reaches'];
  const condition = isPast ? '' : ' if that continues';
  const limit = fullAt ? `, and ${reaches} its limit at about ${estimate(fullAt)}${condition}` : '';
  return `${grows} by ${brief(bytes, perHour)} an hour${limit}`;
}

/** MemoryGrowth caches which containers of some pods grow at the end of the page's time range. */
export class MemoryGrowth {
  /** @type {GrowingContainer[]} */
  containers = [];
  /** @type {Set<string>} the pods of the last query */
  checked = new Set();
  off = Boolean(agent);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.pace = new Pace(page.state.time, slots);
  }

  /**
   * @param {{namespace: string, name: string}[]} pods
   * @param {Reporter} report
   * @param {boolean} [forced] whether to check new pods before the next query is due
   */
  async update(pods, report, forced = false) {
    const names = pods.slice(0, maxPods).map(({ namespace, name }) => `${namespace}/${name}`);
    const isDue = this.pace.due || (forced && names.some(name => !this.checked.has(name)));
    if (this.off || !names.length || !isDue) return;
    const { end } = this.page.state.time;
    try {
      /** @type {Schemas['Growths']} */
      const { containers, coverage } = await this.page.get('growth', { pods: names.join(','), ...(end && { end }) });
      this.containers = containers;
      this.checked = new Set(names);
      this.pace.after(coverage);
      report('growth of memory', coverage);
    } catch (error) {
      this.off = [403, 404].includes(ownFailure(error).status);
      this.pace.after(failedPart);
      if (!this.off) report('growth of memory', failedPart);
    }
  }

  /**
   * @param {{namespace: string, name: string}} pod
   * @returns {GrowingContainer[]} its containers that grow, the first to reach its limit first
   */
  of({ namespace, name }) {
    const own = this.containers.filter(container => container.namespace === namespace && container.pod === name);
    const never = Number.MAX_SAFE_INTEGER;
    return own.sort((a, b) => (a.fullAt ?? never) - (b.fullAt ?? never));
  }
}
