// @ts-check
// Dates and times of day as people type them. This is a port of pkg/timetext/calendar.go.
import { TimeError } from './durationtext.js';
import { day as aDay } from './state.js';
import { instants, offset, utcOffset, zone } from './zone.js';

const datePattern = String.raw`\d{4}[-/]\d\d?[-/]\d\d?|\d\d-\d\d|[a-z]{3,9} +\d\d?\b|\d\d? +[a-z]{3,9}|today|yesterday`;
const clockPattern = String.raw`\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[ap]m\b)?`;
const zonePattern = String.raw` *[a-z]{1,5}|(?: *[+-]| +)\d\d(?::?\d\d)?(?: [a-z]{1,5})?`;
const calendarTime = new RegExp(`^(${datePattern})??(?:(?:^|t|,? +)(${clockPattern})(${zonePattern})?)?$`, 'i');

const months = 'january february march april may june july august september october november december'.split(' ');

/** A browser has the abbreviation of a zone only in the locales in which it is common. */
const locales = ['en-US', 'en-GB', 'en-CA', 'en-AU', 'en-IN', 'en-SG', 'en-HK', 'en-ZA', 'ja-JP'];

/**
 * @typedef {{year?: number, month?: number, day?: number}} Day Months count from 0.
 * @typedef {object} Calendar A date and a time as a clock shows them.
 * @property {string} text
 * @property {Day} date
 * @property {number} clock The seconds since midnight.
 * @property {number} [ahead] A typed offset from UTC, in seconds. The default is the page's zone.
 * @property {string} [name] The abbreviation that the page's zone must have at that time, such as CET.
 */

/**
 * @param {string} text
 * @returns {{date: string, clock: string, zone: string} | undefined} its parts, which may be empty
 */
export function splitCalendar(text) {
  const match = text ? text.match(calendarTime) : null;
  return match ? { date: match[1] ?? '', clock: match[2] ?? '', zone: match[3] ?? '' } : undefined;
}

/**
 * @param {string} text
 * @param {number} now
 * @returns {Calendar}
 */
export function parseCalendar(text, now) {
  const parts = splitCalendar(text);
  if (!parts) {
    throw new TimeError(`“${text}” is not a time. Try 03:12, 03:00-04:00, yesterday 22:00, 2026-12-25 03:12 or 90m.`);
  }
  const where = parseZone(parts.zone.trim().toUpperCase(), Boolean(parts.date));
  const today = now + (where.ahead ?? offset(now));
  return { text, ...where, clock: parseClock(parts.clock), date: parseDate(parts.date.toLowerCase(), today) };
}

/**
 * @param {string} text
 * @param {boolean} hasDate
 * @returns {Pick<Calendar, 'ahead' | 'name'>}
 */
function parseZone(text, hasDate) {
  if (!text) return {};
  if (['Z', 'UTC', 'GMT'].includes(text)) return { ahead: 0 };
  if (/^[A-Z]/.test(text)) return { name: text };
  if (!hasDate && !text.startsWith('+')) {
    throw new TimeError(`${text} could be an offset or the end of a range. Write “to” for a range, or add the date.`);
  }
  const [, hours, minutes = 0] = text.match(/(\d\d):?(\d\d)?/) ?? [];
  if (Number(hours) > 14 || Number(minutes) > 59) throw new TimeError(`${text} is not the offset of a zone.`);
  return { ahead: (text.startsWith('-') ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60) };
}

/** @param {string} text */
function parseClock(text) {
  if (text === '24:00') return aDay;
  const [hours = 0, minutes = 0, seconds = 0] = (text.match(/\d+/g) ?? []).map(Number);
  const half = text.match(/[ap]m/i)?.[0].toLowerCase();
  const exists = hours <= (half ? 12 : 23) && Math.max(minutes, seconds) <= 59;
  if (!exists) throw new TimeError(`The time of day ${text} does not exist.`);
  const hour = half ? (hours % 12) + (half === 'pm' ? 12 : 0) : hours;
  return hour * 3600 + minutes * 60 + seconds;
}

/** @param {number} reading what a clock shows, as Unix seconds in UTC */
function dayOf(reading) {
  const date = new Date(reading * 1000);
  return { year: date.getUTCFullYear(), month: date.getUTCMonth(), day: date.getUTCDate() };
}

/**
 * @param {string} text in lower case
 * @param {number} today what the clock shows now
 * @returns {Day}
 */
function parseDate(text, today) {
  if (!text) return {};
  if (text === 'today') return dayOf(today);
  if (text === 'yesterday') return dayOf(today - aDay);
  const numbers = (text.match(/\d+/g) ?? []).map(Number).reverse();
  const name = text.match(/[a-z]+/)?.[0];
  const [day, number, year] = numbers;
  const month = name ? months.findIndex(full => full === name || full.slice(0, 3) === name) : number - 1;
  const leapYear = 2000;
  const found = dayOf(Date.UTC(year ?? leapYear, month, day) / 1000);
  if (found.month !== month || found.day !== day) {
    throw new TimeError(`“${text}” is a date that does not exist. The order is year, month, day.`);
  }
  return { year, month, day };
}

/**
 * @param {Calendar} calendar
 * @param {number} anchor
 * @param {1 | -1} direction
 * @returns {number} its time. If the date is incomplete, that is its first occurrence in a direction from anchor.
 */
export function find(calendar, anchor, direction) {
  const { date, clock, ahead } = calendar;
  const start = dayOf(anchor + (ahead ?? offset(anchor)));
  for (let step = 0; ; step += direction) {
    const { year = start.year + step, month = 0, day } = date;
    const midnight = (day ? Date.UTC(year, month, day) : Date.UTC(start.year, start.month, start.day + step)) / 1000;
    if (day && dayOf(midnight).day !== day) continue; // February 29
    const reading = midnight + clock;
    /** @type {number[]} */
    const existing = ahead === undefined ? instants(reading) : [reading - ahead];
    const all = existing.length ? existing : [reading - offset(reading - aDay)];
    const times = all.filter(time => date.year !== undefined || Math.sign(time - anchor) !== -direction);
    if (!times.length) continue;
    if (!existing.length)
      throw new TimeError(`“${calendar.text}” does not exist, because the clocks in ${zone()} skip it.`);
    return choose(calendar, times);
  }
}

/**
 * @param {Calendar} calendar
 * @param {number[]} times
 * @returns {number} the only one of them that the text can mean
 */
function choose({ text, name }, times) {
  const named = times.filter(time => !name || abbreviations(time).includes(name));
  if (!named.length) {
    throw new TimeError(
      `Names such as ${name} stand for several zones. Write an offset such as +01:00, or nothing for ${zone()}.`,
    );
  }
  if (named.length > 1) {
    const readings = named.map(time => `${isoClock(time + offset(time))}${utcOffset(time)}`);
    throw new TimeError(`The clocks in ${zone()} show “${text}” twice. Write ${readings.join(' or ')}.`);
  }
  return named[0];
}

/** @param {number} reading what a clock shows, as Unix seconds in UTC */
export const isoClock = reading => new Date(reading * 1000).toISOString().slice(0, 19);

/** @param {number} time */
const abbreviations = time =>
  locales.map(locale => {
    const parts = new Intl.DateTimeFormat(locale, { timeZone: zone(), timeZoneName: 'short' }).formatToParts(
      time * 1000,
    );
    return parts.find(({ type }) => type === 'timeZoneName')?.value;
  });
