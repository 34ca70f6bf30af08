// @ts-check
// The figures of a workload's requests, written as in the API's verdict and in the plugin.

/**
 * @param {string} text
 * @returns {string} the text with a no-break space between each figure and its unit
 */
export const unbroken = text => text.replace(/(\d) (%|m?s\b)/g, '$1\u00a0$2');

/** @param {number} rate */
export const perSecond = rate => rate.toFixed(rate < 1 ? 3 : 1);

/** @param {Traffic} traffic */
export function errorRatio({ errorRatio: share }) {
  if (share === undefined) return '–';
  const percent = 100 * share;
  if (percent === 0) return unbroken('0 %');
  if (percent < 0.01) return unbroken('<0.01 %');
  return unbroken(`${percent.toFixed(percent < 1 ? 2 : 1)} %`);
}

/** @param {number} [seconds] */
export function requestTime(seconds) {
  if (seconds === undefined) return '–';
  if (seconds < 1) return unbroken(`${(1000 * seconds).toFixed(seconds < 0.01 ? 2 : 0)} ms`);
  return unbroken(`${seconds.toFixed(2)} s`);
}

/** @param {Traffic} traffic */
export function latency({ p95, p95Bound = '', mean }) {
  if (p95 === undefined && mean !== undefined) return `mean ${requestTime(mean)}`;
  return p95Bound + requestTime(p95);
}

/**
 * @param {Traffic} traffic
 * @returns {string} where the requests were counted, and the places of the figures that were measured elsewhere
 */
export function measuredAt({ source = 'application', errorsSource = source, latencySource = source }) {
  const places = [source];
  if (errorsSource !== source) places.push(`errors: ${errorsSource}`);
  if (latencySource !== source) places.push(`latency: ${latencySource}`);
  return places.join('; ');
}
