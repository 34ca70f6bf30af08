// How far the server's history reaches, and the time ranges that follow from it.
import { APIError, ConnectionError, get, now } from './api.js';
import { h } from './dom.js';
import { day, daysOf, ranges, write } from './state.js';

/** @typedef {{range: string, seconds: number}} Range */

/**
 * The response of /api/v1/retention. Until it arrives, the agents' default applies.
 * @type {{seconds: number, workloadSeconds: number, oldest?: number}}
 */
let retention = { seconds: day, workloadSeconds: day };

/** Whether the last query for the retention has failed, and should be repeated. */
export let isRetentionUnknown = false;

/**
 * Fetches the retention.
 * @returns {Promise<boolean>} whether its number of days has changed
 */
export async function loadRetention() {
  const before = daysOf(retention);
  try {
    retention = await get('retention', {});
    isRetentionUnknown = false;
  } catch (error) {
    if (!(error instanceof APIError)) throw error; // The view's own queries show an APIError.
    isRetentionUnknown = error.isTransient || error instanceof ConnectionError;
  }
  return daysOf(retention) !== before;
}

/**
 * @param {number} seconds
 * @returns {Range} in whole days, and at least one
 */
function rangeOf(seconds) {
  const days = daysOf({ seconds });
  return { range: days > 1 ? `${days}d` : '24h', seconds: days * day };
}

/** @returns {Range} the whole retention */
export const wholeRange = () => rangeOf(retention.seconds);

/** @returns {Range} the range on which recommendations should rest */
export const adviceRange = () => rangeOf(retention.workloadSeconds);

/** @returns {Range[]} the ranges that have a button, shortest first */
export function offeredRanges() {
  const whole = wholeRange();
  const short = Object.entries(ranges).map(([range, seconds]) => ({ range, seconds }));
  const long = [3, 7, 14].map(days => rangeOf(days * day));
  return [...short, ...long].filter(({ seconds }) => seconds < whole.seconds).concat(whole);
}

/**
 * @param {Range} time a range in days or hours
 * @returns {string} such as "the last 14 days"
 */
export const theLast = ({ range }) => `the last ${parseInt(range, 10)} ${range.endsWith('d') ? 'days' : 'hours'}`;

/**
 * @param {{path: string[], options?: Record<string, string | undefined>}} view
 * @returns {HTMLElement} a link to the view with the range for recommendations
 */
export const adviceLink = view => h('a', { href: write({ ...view, time: adviceRange() }) }, `Show ${theLast(adviceRange())}`);

/**
 * @param {{start?: number, seconds: number}} time
 * @returns {number | undefined} the start of the history, if a notable part of the range precedes it
 */
export function lateStart({ start, seconds }) {
  const { oldest = 0 } = retention;
  const first = start ?? now() - seconds;
  // A range as long as the retention starts a little before the oldest sample.
  return first < oldest - Math.max(60, seconds / 100) ? oldest : undefined;
}
