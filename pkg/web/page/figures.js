// @ts-check
// The figures of a workload's requests, written as in the API's verdict and in the plugin.

/** @param {number} rate */
export const perSecond = rate => rate.toFixed(rate < 1 ? 3 : 1);

/** @param {Traffic} traffic */
export function errorRatio({ errorRatio: share }) {
  if (share === undefined) return '–';
  const percent = 100 * share;
  if (percent === 0) return '0 %';
  if (percent < 0.01) return '<0.01 %';
  return `${percent.toFixed(percent < 1 ? 2 : 1)} %`;
}

/** @param {number} [seconds] */
export function requestTime(seconds) {
  if (seconds === undefined) return '–';
  if (seconds < 1) return `${(1000 * seconds).toFixed(seconds < 0.01 ? 2 : 0)} ms`;
  return `${seconds.toFixed(2)} s`;
}

/** @param {Traffic} traffic */
export function latency({ p95, p95Bound = '', mean }) {
  if (p95 === undefined && mean !== undefined) return `mean ${requestTime(mean)}`;
  return p95Bound + requestTime(p95);
}
