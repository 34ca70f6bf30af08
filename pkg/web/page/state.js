// The page's state, as in #/node/node-1?range=6h. All state is in the URL, so
// links can be shared.
import { localZone, zone } from './zone.js';

export const day = 86400; // in seconds

/**
 * @param {{seconds: number}} time
 * @returns {number} the whole days of a time range, and at least 1
 */
export const daysOf = ({ seconds }) => Math.max(1, Math.floor(seconds / day));

// ranges are the time ranges that always have a button, in seconds.
export const ranges = { '15m': 900, '1h': 3600, '6h': 21600, '24h': 86400 };
const defaultRange = '1h';

// A period lasts from a minute to a year, in seconds.
export const shortest = 60, longest = 366 * 86400;

// latest is the end of the year 9999, the last that has four digits.
export const latest = 253402300799;

const lengths = { w: 7 * 86400, d: 86400, h: 3600, m: 60, s: 1 };

// readDuration returns the seconds of a text such as 90m or 1d12h, or NaN.
export const readDuration = text => /^(\d+(\.\d+)?[wdhms])+$/.test(text)
  ? Math.round([...text.matchAll(/([\d.]+)(.)/g)].reduce((sum, [, number, unit]) => sum + number * lengths[unit], 0)) : NaN;

// read parses a URL fragment into a state: {path: ['node', 'node-1'], time:
// {range, seconds} or {start, end, seconds, at}, tz, options}. at is a time to
// mark, and tz a time zone. Both are optional.
export function read(hash) {
  const [, path, query] = hash.match(/^#?\/?([^?]*)\??(.*)/s);
  const { range, start, end, at, tz, ...options } = Object.fromEntries(new URLSearchParams(query));
  return { path: path.split('/').filter(Boolean).map(decode), time: readTime(range, Number(start), Number(end), Number(at)), tz, options };
}

// here returns the state in the current URL, which may not be rendered yet.
export const here = () => read(location.hash);

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // an unescaped %
  }
}

/** @returns {Time} */
function readTime(range, start, end, at) {
  if (start > 0 && end > start && end <= latest) return { start, end, seconds: end - start, ...at >= start && at <= end && { at } };
  const seconds = readDuration(range ?? '');
  return seconds >= shortest && seconds <= longest ? { range, seconds } : { range: defaultRange, seconds: ranges[defaultRange] };
}

/**
 * @param {{path: string[], time: Time, options?: Record<string, string | boolean | undefined>, tz?: string | null}} state
 * @returns {string} its URL fragment. By default, it names the page's time zone unless that is the browser's.
 */
export function write({ path, time, options = {}, tz = zone() === localZone ? null : zone() }) {
  const query = new URLSearchParams(Object.entries(options).filter(([, value]) => value !== undefined));
  if (time.start) {
    query.set('start', time.start);
    query.set('end', time.end);
    if (time.at) query.set('at', time.at);
  } else if (time.range !== defaultRange) {
    query.set('range', time.range);
  }
  if (tz) query.set('tz', tz);
  return '#/' + path.map(encodeURIComponent).join('/') + (query.size ? '?' + query : '');
}

// keepOption puts an option in the URL without rendering the view again. The
// event optionchange tells the frame to update its links.
export function keepOption(name, value) {
  const state = here();
  history.replaceState(null, '', write({ ...state, options: { ...state.options, [name]: value } }));
  dispatchEvent(new Event('optionchange'));
}

// between returns an absolute time range in whole seconds, at least a minute
// long.
export function between(start, end) {
  start = Math.round(start);
  end = Math.max(Math.round(end), start + shortest);
  return { start, end, seconds: end - start };
}

// around returns the 30 minutes around a time, which it marks. They end no
// later than now.
export function around(time, now) {
  const at = Math.floor(time), end = Math.max(at, Math.min(at + 900, Math.floor(now)));
  return { ...between(end - 1800, end), at };
}
