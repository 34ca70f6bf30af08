// @ts-check
// A time axis for bars that span the width of their container.
import { h } from './dom.js';
import { day as aDay } from './state.js';
import { clock, day } from './units.js';
import { offset } from './zone.js';

/** The distances between two ticks, in seconds. */
const steps = [60, 300, 900, 1800, 3600, 3 * 3600, 6 * 3600, 12 * 3600, ...[1, 2, 7, 14, 28, 91].map(n => n * aDay)];

/** The most labels that fit on a phone. */
const maxTicks = 6;

/** A label that is closer to an end than this share of the width would stick out. */
const margin = 0.04;

/** @param {{start: number, end: number}} range in Unix seconds */
export function timeAxis({ start, end }) {
  const step = steps.find(seconds => (end - start) / seconds <= maxTicks) ?? end - start;
  const ticks = [];
  for (let reading = Math.ceil((start + offset(start)) / step) * step; reading < end + offset(end); reading += step) {
    const time = reading - offset(reading - offset(start));
    const share = (time - start) / (end - start);
    if (share < margin || share > 1 - margin) continue;
    const tick = h('span', {}, reading % aDay ? clock(time) : day(time));
    tick.style.left = `${100 * share}%`;
    ticks.push(tick);
  }
  return h('div', { class: 'axis' }, ticks);
}
