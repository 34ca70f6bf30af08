// @ts-check
// The peaks that the means of a stacked chart hide.
import { highest } from './history.js';

/**
 * @typedef {object} Part
 * @property {string} label
 * @property {string} color
 * @property {Float64Array} means
 * @property {Float64Array} [maxima] Without them, only the highest value of the period is known.
 * @property {number} peak
 * @property {number} peakAt
 */

/**
 * @typedef {object} Peak
 * @property {number} index That of its step.
 * @property {string} label
 * @property {string} color
 * @property {number} value The usage of the part.
 * @property {number} top The height of the stack with that usage, and the means of the other parts.
 */

/** A peak is drawn if it exceeds the stack by this share of the stack's greatest height. */
const notable = 0.05;

/**
 * Parts peak at different moments, so their peaks are never added up.
 * @param {Part[]} parts
 * @param {Float64Array} stack the sum of the means
 * @param {{first: number, step: number}} steps
 * @returns {Peak[]} at most one for each step
 */
export function peaksOf(parts, stack, { first, step }) {
  const margin = notable * highest(stack);
  /** @type {Map<number, Peak>} */
  const peaks = new Map();
  for (const { label, color, means, maxima = [], peak, peakAt } of parts) {
    const known = new Map(maxima.entries());
    known.set(Math.floor((peakAt - first) / step), peak);
    for (const [index, value] of known) {
      // In its first or last step, a part may have replaced another instead of adding to it.
      const isInside = means[index - 1] >= 0 && means[index + 1] >= 0;
      const top = isInside ? stack[index] + value - means[index] : value;
      const toExceed = peaks.get(index)?.top ?? stack[index] + margin;
      if (top > toExceed) peaks.set(index, { index, label, color, value, top });
    }
  }
  return [...peaks.values()];
}
