// @ts-check
// Times and periods as people type them, in the page's time zone. This is a port of pkg/timetext, which the plugin uses.
// Both are tested with pkg/timetext/testdata/cases.json. Times are in Unix seconds.
import { find, isoClock, parseCalendar, splitCalendar } from './calendar.js';
import { parseDuration, TimeError } from './durationtext.js';
import { day as aDay, around, between, longest, readDuration, shortest } from './state.js';
import { clock, sameDay, stamp } from './units.js';
import { instants, offset, zone } from './zone.js';

export { TimeError };

/** The largest number that counts as Unix seconds. As milliseconds, it would be in 1974. */
const maxUnix = 2 ** 37;

/** Matches the dates in which countries order day and month differently. */
const localDate = /^\d\d?(\/\d\d?|\.\d\d?\.|-\d\d?-\d)/;

/** Matches the separators that cannot be part of a time. */
const periodSeparator = / +(?:to|-) +| *(?:–|\.\.) */i;

/** Matches two times that only a hyphen separates. */
const hyphenatedPeriod = /^(.*:\d\d(?: ?[ap]m)?|\d{9,10})-(\d\d?:\d\d(?::\d\d)?(?: ?[a-z]+)?|\d{9,10}|now)$/i;

/** Matches a time of day with the offset of an existing zone west of Greenwich. Its groups are the seconds and the offset. */
const westernOffset = /:\d\d(:\d\d)?(-(?:0\d|1[0-2]):[03]0)(?: [A-Z]{1,5})?$/;

/**
 * @param {string} typed a duration, a day, a time or two times
 * @param {number} exactNow
 * @returns {Time}
 * @throws {TimeError}
 */
export function parseTime(typed, exactNow) {
  const text = typed.trim();
  const now = Math.floor(exactNow);
  const length = text.replace(/^last /i, '');
  const seconds = Math.round(parseDuration(length));
  if (seconds < shortest) throw new TimeError('A period lasts at least a minute.');
  if (seconds > longest) throw new TimeError('A period lasts at most a year.');
  if (seconds) return { range: readDuration(length) ? length : writeDuration(seconds), seconds };

  if (/^\d{1,8}$/.test(text)) {
    throw new TimeError(`“${text}” could be a time or a duration. Write a time as 03:12, and a duration as 90m.`);
  }
  const [start, end = endOfDay(text, start)] = parseTimes(text, now);
  if (start > now) throw new TimeError(`${stamp(start)} is in the future. It is now ${stamp(now)} in ${zone()}.`);
  if (start <= 1800) throw new TimeError('That time is too long ago.');
  if (end === undefined) return around(start, now);
  if (Math.min(end, now) - start > longest) throw new TimeError('A period lasts at most a year.');
  return between(Math.min(start, now - shortest), Math.min(end, now));
}

/** @param {number} seconds */
function writeDuration(seconds) {
  const units = Object.entries({ d: aDay, h: 3600, m: 60 });
  const [name, size] = units.find(([, length]) => seconds % length === 0) ?? ['s', 1];
  return `${seconds / size}${name}`;
}

/**
 * @param {string} text
 * @param {number} start its time
 * @returns {number | undefined} the next midnight, if the text is only a date
 */
function endOfDay(text, start) {
  if (splitCalendar(text)?.clock !== '') return undefined;
  const reading = start + offset(start) + aDay;
  return instants(reading)[0] ?? start + aDay; // Midnight does not exist where clocks change at that time.
}

/**
 * Refuses a period that is also a valid time with an offset, and names both readings.
 * @param {string} text
 * @param {number} now
 * @returns {number[]} one time, or both ends of a period
 */
export function parseTimes(text, now) {
  const ends = splitPeriod(text);
  if (ends.length === 1) return [parsePoint(text, now)];
  if (ends.length > 2) throw new TimeError(`“${text}” has more than a start and an end.`);
  const [, seconds, ahead] = text.match(westernOffset) ?? [];
  const instant = ahead ? attempt(() => parsePoint(text, now)) : undefined;
  if (instant === undefined) return parseEnds(ends[0], ends[1], now);
  // Programs write seconds before an offset. A person would write them at both ends.
  const period = seconds ? undefined : attempt(() => parseEnds(ends[0], ends[1], now));
  if (!period) return [instant];
  // The offset may put the time in the future, which must not move a date without a year to the year before.
  const calendar = parseCalendar(text, now);
  const withOffset = isoClock(find(calendar, period[0] + 2 * aDay, -1) + (calendar.ahead ?? 0)) + ahead;
  throw new TimeError(
    `“${text}” is ambiguous. Write “${ends.join(' to ')}” for a period, or “${withOffset}” for a time with an offset.`,
  );
}

/**
 * @template Result
 * @param {() => Result} parse
 * @returns {Result | undefined} undefined if the text is invalid
 */
function attempt(parse) {
  try {
    return parse();
  } catch (error) {
    if (error instanceof TimeError) return undefined;
    throw error;
  }
}

/** @param {string} text */
function splitPeriod(text) {
  const ends = text.split(periodSeparator);
  const isRFC3339 = /\dt\d/i.test(text); // A hyphen then begins an offset.
  if (ends.length > 1 || isRFC3339) return ends;
  return text.match(hyphenatedPeriod)?.slice(1) ?? ends;
}

/** @param {string} text */
const isTimeOfDay = text => splitCalendar(text)?.date === '';

/**
 * The zone of one time of day also applies to the other.
 * @param {string} startText
 * @param {string} endText
 * @returns {string[]} both texts with their zones
 */
function shareZone(startText, endText) {
  const first = splitCalendar(startText);
  const last = splitCalendar(endText);
  if (!first?.clock || !last?.clock) return [startText, endText];
  const clocks = [first.clock, last.clock];
  const hasHalf = clocks.some(text => /m/i.test(text));
  const mayLackHalf = clocks.some(text => /^(0?[1-9]|1[0-2]):[^m]*$/i.test(text));
  if (hasHalf && mayLackHalf) {
    throw new TimeError(`Only one of “${startText}” and “${endText}” has am or pm. Write it at both ends.`);
  }
  return [first.zone ? startText : startText + last.zone, last.zone ? endText : endText + first.zone];
}

/**
 * If one end is only a time of day, it is the occurrence next to the other end.
 * @param {string} typedStart
 * @param {string} typedEnd
 * @param {number} now
 */
function parseEnds(typedStart, typedEnd, now) {
  const [startText, endText] = shareZone(typedStart, typedEnd);
  let start;
  let end;
  if (isTimeOfDay(endText)) {
    start = parsePoint(startText, now);
    const calendar = parseCalendar(endText, now);
    end = find(calendar, start, 1);
    // 23:00-01:00 spans midnight, whereas 04:00-03:00 is more likely a mistake.
    const spansMidnight = end - start > calendar.clock + (offset(start) - offset(end));
    if (spansMidnight && end - start > aDay / 2) {
      throw new TimeError(`“${endText}” is before “${startText}”. If it is on the next day, add its date or “today”.`);
    }
  } else {
    end = parsePoint(endText, now);
    start = parsePoint(startText, isTimeOfDay(startText) ? end : now);
  }
  if (end <= start)
    throw new TimeError(`The period ends at ${stamp(end)}, which is not after its start at ${stamp(start)}.`);
  return [start, end];
}

/**
 * @param {string} text
 * @param {number} now
 * @returns {number} Without a date or a year, it is the last occurrence up to now.
 */
function parsePoint(text, now) {
  if (/^[+-]?\d+(\.\d+)?$/.test(text)) {
    if (Math.abs(Number(text)) <= maxUnix) return Math.floor(Number(text));
    throw new TimeError(
      `“${text}” is too large for Unix seconds. If it is in milliseconds, remove the last three digits.`,
    );
  }
  if (text === 'now') return now;
  const ago = parseDuration(text.match(/^(?:now)?-(.+)$/)?.[1] ?? text.match(/^(.+) ago$/)?.[1] ?? '');
  if (ago >= 0) return Math.floor(now - ago);
  if (localDate.test(text)) {
    throw new TimeError(`The order of day and month in “${text}” is ambiguous. Write a date as 2026-12-25.`);
  }
  return find(parseCalendar(text, now), now, -1);
}

/**
 * @param {Time} time
 * @returns {string} a text that parseTime reads
 */
export function writeTime({ range, start = 0, end = 0, at }) {
  if (range) return range;
  const seconds = Boolean(at ? at % 60 : start % 60 || end % 60);
  /** @param {number} time */
  const full = time => stamp(time).slice(0, seconds ? 19 : 16);
  return at ? full(at) : `${full(start)} to ${sameDay(start, end) ? clock(end, seconds) : full(end)}`;
}
