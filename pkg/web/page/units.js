// Formatting of numbers and times. The numbers on an axis share the unit of the
// highest one. In tables, each cell has its own unit.
import { wall } from './zone.js';

const round = (value, top) => value.toFixed(top >= 100 ? 0 : top >= 10 ? 1 : 2).replace(/^-(?=[0.]+$)/, '');

// A scale has a unit's name and formats values in that unit.
const scale = (name, size, top) => ({ name, size, write: value => Number.isFinite(value) ? round(value / size, top / size) : '–' });

// cores takes millicores.
export const cores = top => top < 1000
  ? { name: 'millicores', size: 1, write: value => Number.isFinite(value) ? value.toFixed(0) : '–' }
  : scale('cores', 1000, top);

const binary = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

export function bytes(top) {
  if (top < 1024) return { ...scale('B', 1, 1024), binary: true };
  const power = Math.min(binary.length - 1, Math.floor(Math.log2(top) / 10));
  return { ...scale(binary[power], 1024 ** power, top), binary: true };
}

export const bytesPerSecond = top => {
  const unit = bytes(top);
  return { ...unit, name: unit.name + '/s' };
};

// percent takes a share of 1.
export const percent = top => ({ name: '%', size: 0.01, write: value => Number.isFinite(value) ? (value * 100).toFixed(top < 0.1 ? 1 : 0) : '–' });

// wholePercent is percent on an axis that reaches 100 %.
export const wholePercent = top => percent(top);

// wholeCores takes cores.
export const wholeCores = top => top && top < 1 ? scale('millicores', 0.001, top) : scale('cores', 1, top);

const spans = [['days', 86400, 2], ['h', 3600, 2], ['min', 60, 2], ['s', 1, 1], ['ms', 0.001, 0]];

// seconds takes durations.
export function seconds(top) {
  const [name, size] = spans.find(([, size, least]) => top >= least * size) ?? spans.at(-1);
  return scale(name, size, top);
}

const magnitudes = ['', 'thousands', 'millions', 'billions', 'trillions'];

// significant formats a number with three significant digits.
function significant(value) {
  if (!Number.isFinite(value)) return '–';
  const rounded = Number(value.toPrecision(3));
  return value && Math.abs(value) < 1e-4 ? rounded.toExponential() : String(rounded);
}

// plain takes numbers without a unit. Small ones are not scaled, because a ratio
// of 40 thousandths would be read as 40 %.
export function plain(top) {
  if (top < 1) return { name: '', size: 1, write: significant };
  const power = Math.floor(Math.log10(top || 1) / 3);
  return top < 10_000 ? scale('', 1, top) : scale(magnitudes[power] ?? `× 1e${3 * power}`, 1000 ** power, top);
}

// finePercent is like percent, but keeps the digits of 0.02 % and 99.98 %.
export const finePercent = () => ({ name: '%', size: 0.01, write: writeFinePercent });

function writeFinePercent(share) {
  const isAlmostAll = share > 0.99 && share < 1;
  return isAlmostAll ? String(Number((100 * share).toFixed(4))) : significant(100 * share);
}

// least is the minimum range of an axis, so that tiny values do not look large.
cores.least = 10;
percent.least = 0.01;
wholePercent.least = 1;

// withUnit formats a single value with its unit.
export const withUnit = (unit, value) => {
  if (!Number.isFinite(value)) return '–';
  const { name, write } = unit(Math.abs(value));
  return `${write(value)}${name === '%' || !name ? '' : ' '}${name}`;
};

// brief formats a value with its own unit, for a cell: 250m, 1.50 cores, 64.0 MiB.
export function brief(unit, value) {
  if (value === 0 && unit !== percent) return '0';
  if (unit === cores && value > 0 && value < 0.5) return '<1m';
  return withUnit(unit, value).replace(' millicores', 'm');
}

export function duration(seconds) {
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 3600) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Number((seconds / 3600).toFixed(1))} h`;
  return `${Math.round(seconds / 86400)} days`;
}

// stamp formats Unix seconds as 2026-12-25 03:12:30. Like all times on the page,
// it is in the page's time zone.
export const stamp = time => Number.isFinite(time) ? wall(time).toISOString().slice(0, 19).replace('T', ' ') : '';

// clock formats Unix seconds as a time of day.
export const clock = (time, seconds = false) => stamp(time).slice(11, seconds ? 19 : 16);

export const day = time => wall(time).toLocaleDateString('en', { day: 'numeric', month: 'short', timeZone: 'UTC' });

export const sameDay = (a, b) => stamp(a).slice(0, 10) === stamp(b).slice(0, 10);

// moment formats a time, with the date unless it is today.
export const moment = (time, seconds = false) => (sameDay(time, Date.now() / 1000) ? '' : day(time) + ', ') + clock(time, seconds);

/**
 * @param {string} text a message of the server
 * @returns {string} the text with its UTC timestamps in the page's zone. Quoted ones, such as label values, stay.
 */
export const inPageZone = text => text.replace(/"(?:\\.|[^"\\])*"|\b(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z)/g, (match, utc) => {
  const time = Date.parse(utc) / 1000;
  return Number.isNaN(time) ? match : moment(time, true);
});

export const count = (number, one, many = one + 's') => `${number.toLocaleString('en')} ${number === 1 ? one : many}`;
