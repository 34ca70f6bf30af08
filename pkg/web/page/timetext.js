// Times and periods as people type them, in the page's time zone.
import { around, between, latest, longest, readDuration, shortest } from './state.js';
import { clock, sameDay, stamp } from './units.js';
import { instants, offset, utcOffset, wall, zone } from './zone.js';

// A TimeError explains why a text is not a time.
export class TimeError extends Error {}

const fail = message => { throw new TimeError(message); };

const aDay = 86400;
const months = ['january', 'february', 'march', 'april', 'may', 'june', 'july', 'august', 'september', 'october', 'november', 'december'];
const yearless = [/^(?<name>[a-z]{3,}) (?<day>\d\d?)$/, /^(?<day>\d\d?) (?<name>[a-z]{3,})$/, /^(?<number>\d\d)-(?<day>\d\d)$/];
const clockAtEnd = /(?:^|[ ,]+|(?<=\d)t)(\d\d?):(\d\d)(?::(\d\d)(?:\.\d+)?)? ?([ap]m)? ?(z|utc|[+-]\d\d:?\d\d)?$/;

// parseTime returns the time range, as in state.js, for a duration, a day, a
// time or two times. now is in Unix seconds. It throws a TimeError.
export function parseTime(typed, now) {
  const text = typed.trim().toLowerCase().replace(/\s+/g, ' ');
  now = Math.floor(now);
  const range = text.replace(/^last /, '').replaceAll(' ', '').replace(/min$/, 'm').replace(/days?$/, 'd'), seconds = readDuration(range);
  if (seconds && /\dM\s*$/.test(typed)) fail('M could mean minutes or months. Write m for minutes, or the number of days, as in 30d.');
  if (seconds < shortest) fail('A period lasts at least a minute.');
  if (seconds > longest) fail('A period lasts at most a year.');
  if (seconds) return { range, seconds };

  const [first, second, ...others] = split(text);
  if (others.length || !first || second === '') fail('A period has one start and one end, as in 03:00-04:00.');
  // The offset of one time applies to both, unless each has its own.
  const from = parsePoint(first, now, { ahead: parseOffset(second?.match(clockAtEnd)?.[5]) });
  if (from.time > now + 60) fail(`${stamp(from.time)} is in the future. It is now ${stamp(now)} in ${zone()}.`);
  if (from.time <= 1800) fail('That time is too long ago.');
  if (second === undefined && !from.end) return around(Math.min(from.time, now), now);
  const to = second === undefined ? from : parsePoint(second, now, from), end = to.end ?? to.time;
  if (end <= from.time) fail(`The period ends at ${stamp(end)}, which is not after its start at ${stamp(from.time)}.`);
  if (Math.min(end, now) - from.time > longest) fail('A period lasts at most a year.');
  return between(Math.min(from.time, now - shortest), Math.min(end, now));
}

// split splits a period into its start and end. A hyphen separates them unless
// it belongs to a date or starts an offset, as in RFC 3339.
function split(text) {
  const parts = text.split(/ to | - | ?(?:–|\.\.) ?/);
  if (parts.length > 1 || /\dt\d/.test(text)) return parts;
  if (/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d-\d\d:\d\d$/.test(text)) {
    fail(`“${text.slice(-6)}” could be an offset from UTC or the end of a period. Write a T before the time for an offset, or “to” for a period.`);
  }
  return text.split(/(?<=:\d\d(?: ?[ap]m)?|^\d{9,10})-/);
}

// parsePoint returns {time, ahead}, and for a whole day also its end. ahead is
// a typed offset from UTC, in seconds. other is {time, ahead} of the period's
// other end, as far as that is known.
function parsePoint(text, now, other) {
  if (text === 'now') return { time: now };
  const ago = readDuration(text.match(/^(?:now)?-(.+)$/)?.[1] ?? text.match(/^(.+) ago$/)?.[1] ?? '');
  if (ago) return { time: now - ago };
  if (/^\d+$/.test(text)) return { time: parseUnix(text) };
  const match = text.match(clockAtEnd);
  if (!match) {
    const date = parseDate(text, now) ?? unknown(text);
    // Midnight does not exist where clocks change at that time.
    const midnight = date => instants(date)[0] ?? date - offset(date - aDay);
    return { time: midnight(date), end: midnight(date + aDay) };
  }
  const seconds = parseClock(match), ahead = parseOffset(match[5]) ?? other.ahead;
  const reading = time => time + (ahead ?? offset(time)); // what the clock shows
  let date;
  if (match.index) {
    date = parseDate(text.slice(0, match.index), now) ?? unknown(text);
  } else if (other.time) {
    date = floorDay(reading(other.time));
    // 23:00-01:00 spans midnight, whereas 04:00-03:00 is more likely a mistake.
    if (reading(other.time) - (date + seconds) >= aDay / 2) date += aDay;
  } else {
    date = floorDay(reading(now + 60) - seconds); // the last day that had this time
  }
  return { time: ahead === undefined ? inZone(date + seconds) : date + seconds - ahead, ahead };
}

const floorDay = seconds => Math.floor(seconds / aDay) * aDay;

function unknown(text) {
  if (/^\d\d?[/.]\d\d?[/.]?(\d{2,4})?( |$)/.test(text)) fail(`The order of day and month in “${text}” is ambiguous. Write a date as 2026-12-25, and a time as 03:12.`);
  if (/:\d\d [a-z]{3,4}$/.test(text)) fail(`Abbreviations of time zones are ambiguous. Write UTC or an offset such as +01:00, or nothing for ${zone()}.`);
  fail(`“${text}” is not a time. Try 03:12, 03:00-04:00, yesterday 22:00, 2026-12-25 03:12 or 90m.`);
}

function parseUnix(text) {
  if (text.length < 9) fail(`“${text}” could be a time or a duration. Write a time as 03:12, and a duration with its unit, as in 90m.`);
  if (Number(text) > latest) fail(`“${text}” is too large for Unix seconds. If it is in milliseconds, remove the last three digits.`);
  return Number(text);
}

function parseClock([, hours, minutes, seconds = '00', half]) {
  if (half && (hours < 1 || hours > 12)) fail(`With ${half}, hours go from 1 to 12.`);
  if (hours > 23 && `${hours}${minutes}${seconds}` !== '240000') fail(`There is no hour ${hours}. Hours go from 0 to 23.`);
  if (minutes > 59 || seconds > 59) fail('Minutes and seconds go from 0 to 59.');
  return (half ? hours % 12 + (half === 'pm' ? 12 : 0) : hours) * 3600 + minutes * 60 + Number(seconds);
}

function parseOffset(text) {
  if (!text) return undefined;
  const [, sign, hours = 0, minutes = 0] = text.match(/([+-])(\d\d):?(\d\d)/) ?? [];
  if (hours > 14 || minutes > 59) fail(`${text} is not an offset from UTC. For a period, write “to” between its times.`);
  return (sign === '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
}

// parseDate returns a calendar day's midnight in UTC, or undefined if the text
// has no known form. A day without a year is the last such day.
function parseDate(text, now) {
  const today = floorDay(now + offset(now));
  if (text === 'today') return today;
  if (text === 'yesterday') return today - aDay;
  const of = (year, month, day) => {
    const date = new Date(Date.UTC(year, month, day));
    if (date.getUTCMonth() !== month || date.getUTCDate() !== Number(day)) fail(`The date “${text}” does not exist.`);
    return date / 1000;
  };
  const iso = text.match(/^(\d{4})-(\d\d?)-(\d\d?)$/);
  if (iso) return of(iso[1], iso[2] - 1, iso[3]);
  const { name, number, day } = yearless.map(form => text.match(form)).find(Boolean)?.groups ?? {};
  const month = number ? number - 1 : months.findIndex(month => name && month.startsWith(name)), year = wall(now).getUTCFullYear();
  if (month < 0) return undefined;
  return of(Date.UTC(year, month, day) / 1000 > today ? year - 1 : year, month, day);
}

// inZone returns the one time at which the zone's clock has a reading.
function inZone(reading) {
  const times = instants(reading), text = new Date(reading * 1000).toISOString().slice(0, 16);
  if (!times.length) fail(`${text.replace('T', ' ')} does not exist in ${zone()}, because the clocks went forward.`);
  if (times.length > 1) fail(`The clocks in ${zone()} went back, so that time occurred twice. Write ${times.map(time => text + utcOffset(time)).join(' or ')}.`);
  return times[0];
}

// writeTime returns a time range as parseTime reads it.
export function writeTime({ range, start, end, at }) {
  if (range) return range;
  const seconds = Boolean(at ? at % 60 : start % 60 || end % 60), full = time => stamp(time).slice(0, seconds ? 19 : 16);
  return at ? full(at) : `${full(start)} to ${sameDay(start, end) ? clock(end, seconds) : full(end)}`;
}
