// @ts-check
// CSV files whose cells a spreadsheet does not evaluate. The rules are those of pkg/apiv1/spreadsheet.
import { h } from './dom.js';

/** @typedef {string | number | boolean | null | undefined} Value */

/**
 * @template Row
 * @typedef {object} Format
 * @property {string} name The name of the file, without .csv.
 * @property {Record<string, (row: Row) => Value>} columns The raw value of each column, by its header.
 */

/** Matches the start of a formula: at the start of a cell, or where other regional settings split the line. */
const formula = /(^|[;\t\r\n])([ "]*[=+@-])/g;

/** Matches a decimal number, which a spreadsheet does not evaluate. */
const decimal = /^[+-]?\d+(\.\d+)?([eE][+-]?\d+)?$/;

/** @param {Value} value An unknown value becomes an empty cell. */
function cell(value) {
  const text = Number.isNaN(value) ? '' : String(value ?? '');
  const inert = decimal.test(text) ? text : text.replace(formula, "$1'$2");
  return /^\s|[",\r\n]/.test(inert) ? `"${inert.replaceAll('"', '""')}"` : inert;
}

/**
 * Offers a file to download.
 * @param {string} name without .csv
 * @param {Value[][]} records the header, and the rows
 */
export function saveRecords(name, records) {
  const lines = records.map(record => `${record.map(cell).join(',')}\n`);
  const href = URL.createObjectURL(new Blob(lines, { type: 'text/csv' }));
  h('a', { href, download: `${name}.csv` }).click();
  URL.revokeObjectURL(href);
}

/**
 * @template Row
 * @param {Format<Row>} format
 * @param {Row[]} rows
 */
export function saveCSV({ name, columns }, rows) {
  const values = Object.values(columns);
  saveRecords(name, [Object.keys(columns), ...rows.map(row => values.map(value => value(row)))]);
}

/**
 * A file has no place for a warning but its name.
 * @param {string} subject
 * @param {{listed?: number, total?: number, complete?: boolean}} extent complete is false if data is missing.
 * @returns {string} a name that states what the file lacks, such as events-1000-of-2345
 */
export function fileName(subject, { listed = 0, total = 0, complete = true }) {
  return [subject, listed < total && `${listed}-of-${total}`, !complete && 'incomplete'].filter(Boolean).join('-');
}

/**
 * @param {string} subject What the file lists, such as "nodes".
 * @param {() => void} onclick
 */
export function csvButton(subject, onclick) {
  const label = `Download the ${subject} as CSV`;
  const attributes = { type: 'button', class: 'csv', 'data-key': `csv ${subject}`, title: label, 'aria-label': label };
  return h('button', { ...attributes, onclick }, 'CSV');
}
