// @ts-check
// Durations as people type them. This is a port of pkg/timetext/duration.go.

/** A TimeError explains why a text is not a time. */
export class TimeError extends Error {}

/** Matches the first number and unit of a duration. */
const term = /^(\d+\.?\d*|\.\d+) ?([a-zA-Zµμ]*) ?/;

/** @type {[RegExp, number][]} The names of each unit, and its seconds. */
const units = [
  [/^ns$/, 1e-9],
  [/^[uµμ]s$/, 1e-6],
  [/^ms$/, 1e-3],
  [/^(s|sec|seconds?)$/, 1],
  [/^(m|min|minutes?)$/, 60],
  [/^(h|hours?)$/, 3600],
  [/^(d|days?)$/, 86400],
  [/^(w|weeks?)$/, 7 * 86400],
  [/^y$/, 365 * 86400],
];

/**
 * @param {string} text such as 90s, 1d12h or "3 min 20 s"
 * @returns {number} its seconds, or NaN if it is not a duration
 * @throws {TimeError} if its unit is ambiguous
 */
export function parseDuration(text) {
  let rest = text.trim();
  let seconds = 0;
  do {
    const [matched, number, name] = rest.match(term) ?? [];
    if (!matched) return NaN;
    if (name === 'M') {
      throw new TimeError('M could mean minutes or months. Write m for minutes, or the number of days, as in 30d.');
    }
    if (/^(mo|months?)$/.test(name))
      throw new TimeError('Months differ in length. Write the number of days, as in 30d.');
    seconds += Number(number) * (units.find(([names]) => names.test(name))?.[1] ?? NaN);
    rest = rest.slice(matched.length);
  } while (rest && !Number.isNaN(seconds));
  return seconds;
}
