// @ts-check
// Tables that can be sorted, filtered and exported, and that show more rows on request.
import { full } from './api.js';
import { csvButton, saveCSV } from './csv.js';
import { h, replace } from './dom.js';
import { highest } from './history.js';
import { here, keepOption } from './state.js';
import { brief, percent, withUnit } from './units.js';

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} key
 * @property {string} title
 * @property {(row: Row) => number | string | undefined} value What the rows are sorted by.
 * @property {(row: Row) => Child} cell
 * @property {boolean} [number]
 * @property {string} [class]
 */

/**
 * @template Row
 * @typedef {import('./csv.js').Format<Row> | ((rows: Row[]) => void | Promise<void>)} Format A function saves the
 *   file itself, if that has other rows than the table.
 */

/** A table with more rows than this has a filter. */
const few = 5;

/** The number of rows that a click adds. */
const batch = 100;

/**
 * A Table keeps its order, filter and length when its rows are replaced.
 * @template Row
 */
export class Table {
  /** @type {Row[]} */
  rows = [];
  /** @type {Child} */
  note = '';
  /** The number of further rows that the server has for the same order and filter. */
  unloaded = 0;
  /** The number of rows that can be loaded. */
  maxRows = Infinity;
  heading = h('h2', { hidden: true });
  body = h('div');
  /** The state of a download. */
  progress = h('span', { role: 'status' });
  /** The skip button moves the focus here. */
  end = h('div', { tabindex: -1, class: 'end' });
  skip = h(
    'button',
    { type: 'button', class: 'skip', hidden: true, onclick: () => this.end.focus() },
    'Skip the table',
  );

  /**
   * @param {object} config
   * @param {string} config.title
   * @param {Column<Row>[]} [config.columns]
   * @param {string} [config.sort] The key of a column.
   * @param {boolean} [config.descending]
   * @param {string | null} [config.option] The option of the URL that keeps the order, as in sort=-cpu. Each table of a
   *   view needs its own, or null for none.
   * @param {number} [config.some] The number of rows at first.
   * @param {((row: Row) => string) | null} [config.text] What the filter searches, or null for no filter. The default is
   *   the value of the first column.
   * @param {() => void} [config.ordered] Is called when the user changes the order.
   * @param {() => void} [config.filtered] Is called when the user changes the filter.
   * @param {() => void} [config.extended] Is called when the user requests more rows.
   * @param {Format<Row>} [config.csv] The exported file. The default has the table's columns.
   */
  constructor(config) {
    const {
      title,
      columns = [],
      sort,
      descending = true,
      option = 'sort',
      some = 10,
      text,
      ordered,
      filtered,
      extended,
    } = config;
    /** @type {Record<string, string | undefined>} */
    const options = here().options;
    const kept = option && options[option];
    this.title = title;
    this.columns = columns;
    this.sort = kept ? kept.replace(/^-/, '') : sort;
    this.descending = kept ? kept.startsWith('-') : descending;
    this.option = option;
    this.some = some;
    this.text = text;
    this.ordered = ordered;
    this.extended = extended;
    this.csv = config.csv;
    this.download = csvButton(title.toLowerCase() || 'table', () => this.save());
    this.download.hidden = true;

    const filterOption = option === 'sort' ? 'filter' : option && `filter-${option}`;
    this.field = h('input', {
      type: 'search',
      placeholder: 'Filter',
      'aria-label': `Filter the ${title.toLowerCase()}`,
      value: text !== null && filterOption && options[filterOption],
      autocomplete: 'off',
      autocapitalize: 'none',
      spellcheck: 'false',
      hidden: true,
      oninput: () => {
        if (filterOption) keepOption(filterOption, this.field.value || undefined);
        this.draw();
        filtered?.();
      },
    });
    const head = h('div', { class: 'head' }, this.heading, this.skip, this.progress, this.field, this.download);
    this.element = h('section', { class: 'table' }, head, this.body, this.end);
  }

  get filter() {
    return this.field.value.trim().toLowerCase();
  }

  /**
   * @param {Row[]} rows
   * @param {object} [changes]
   * @param {string} [changes.title]
   * @param {Column<Row>[]} [changes.columns]
   * @param {Child} [changes.note]
   * @param {Format<Row>} [changes.csv]
   * @param {number} [changes.unloaded]
   * @param {number} [changes.maxRows]
   */
  show(rows, changes = {}) {
    const { title = this.title, columns = this.columns, note, csv = this.csv } = changes;
    this.rows = rows;
    this.unloaded = changes.unloaded ?? 0;
    this.maxRows = changes.maxRows ?? Infinity;
    this.title = title;
    this.columns = columns;
    this.note = note;
    this.csv = csv;
    this.draw();
  }

  /** Exports all rows that match the filter, in the shown order. */
  async save() {
    const name = this.title.toLowerCase().replace(/\W+/g, '-') || 'table';
    const columns = Object.fromEntries(this.columns.map(column => [column.title || column.key, column.value]));
    const { csv = { name, columns } } = this;
    const rows = this.sorted(this.matching());
    if (typeof csv !== 'function') return saveCSV(csv, rows);
    replace(this.progress, h('span', { class: 'soft' }, 'Loading…'));
    try {
      await csv(rows);
      replace(this.progress);
    } catch (error) {
      const message = error instanceof Error ? error.message : error;
      replace(this.progress, h('span', { class: 'bad' }, `The download failed: ${message}`));
    }
  }

  draw() {
    const rows = this.sorted(this.matching());
    const shown = rows.slice(0, this.some);
    const total = rows.length + this.unloaded;
    const hasMore = this.some < Math.min(total, this.maxRows);
    this.heading.textContent = this.title;
    this.heading.hidden = !this.title;
    this.skip.hidden = !rows.length;
    this.download.hidden = !rows.length;
    if (this.text !== null && (this.rows.length > few || this.filter)) this.field.hidden = false;
    const head = h(
      'thead',
      {},
      h(
        'tr',
        {},
        this.columns.map(column => this.head(column)),
      ),
    );
    replace(
      this.body,
      shown.length > 0 &&
        h(
          'table',
          {},
          head,
          h(
            'tbody',
            {},
            shown.map(row => this.row(row)),
          ),
        ),
      this.filter && h('p', { class: 'soft' }, `Rows that match the filter: ${total.toLocaleString('en')}.`),
      this.note && h('p', { class: 'soft' }, this.note),
      hasMore && this.more(total - this.some),
    );
  }

  /** @param {Row} row */
  row(row) {
    const cells = this.columns.map((column, i) => {
      const attributes = i ? { 'data-title': column.title } : { scope: 'row' };
      const cell = h(i ? 'td' : 'th', { ...attributes, class: classesOf(column) }, column.cell(row));
      cell.toggleAttribute('data-empty', cell.textContent === '–');
      return cell;
    });
    return h('tr', {}, cells);
  }

  /** @param {number} hidden */
  more(hidden) {
    const onclick = () => {
      this.some += batch;
      this.draw();
      this.extended?.();
    };
    const text = hidden > batch ? `Show ${batch} more of ${hidden.toLocaleString('en')}` : `Show ${hidden} more`;
    return h('button', { type: 'button', class: 'more', 'data-key': 'more', onclick }, text);
  }

  /** @param {Column<Row>} column */
  head(column) {
    const isSorted = column.key === this.sort;
    const onclick = () => {
      this.descending = isSorted ? !this.descending : Boolean(column.number);
      this.sort = column.key;
      if (this.option) keepOption(this.option, (this.descending ? '-' : '') + this.sort);
      this.draw();
      this.ordered?.();
    };
    const direction = this.descending ? 'descending' : 'ascending';
    const button = h(
      'button',
      { type: 'button', 'data-column': column.key, 'data-key': column.key, onclick },
      column.title,
    );
    return h('th', { scope: 'col', class: classesOf(column), 'aria-sort': isSorted && direction }, button);
  }

  matching(rows = this.rows) {
    const { filter } = this;
    const text = this.text ?? (row => String(this.columns[0].value(row)));
    return filter ? rows.filter(row => text(row).toLowerCase().includes(filter)) : rows;
  }

  /**
   * @param {Row[]} rows
   * @returns {Row[]} in order, with unknown values last. Without a sort column, they are unchanged.
   */
  sorted(rows) {
    if (!this.sort || !rows.length) return rows;
    const { value } = this.columns.find(column => column.key === this.sort) ?? this.columns[0];
    const sign = this.descending ? -1 : 1;
    return rows.toSorted((a, b) => {
      const x = value(a) ?? NaN;
      const y = value(b) ?? NaN;
      if (Number.isNaN(x) || Number.isNaN(y)) return Number(Number.isNaN(x)) - Number(Number.isNaN(y));
      return sign * (Number(x > y) - Number(x < y));
    });
  }
}

/** @param {{number?: boolean, class?: string}} column */
const classesOf = column => [column.number && 'number', column.class].filter(Boolean).join(' ') || null;

/**
 * @param {number} length from 0 to 1
 * @param {boolean} isHot
 */
export function bar(length, isHot) {
  const element = h('i', { class: isHot ? 'bar hot' : 'bar' });
  element.style.width = length > 0 ? `${Math.max(1, Math.min(1, length) * 100)}%` : '0';
  return element;
}

/**
 * Returns a column with a bar. The bar shows the used share of a capacity, or else the share of the highest value.
 * @template {Record<Metric, number>} Row
 * @param {{key: Metric, title: string, unit: Unit, rows: Row[], share: (row: Row) => number}} config share returns NaN
 *   if the capacity is unknown.
 * @returns {Column<Row>}
 */
export function usage({ key, title, unit, rows, share }) {
  const top = highest(rows.map(row => row[key])) || 1;
  /** @param {Row} row */
  const value = row => (Number.isNaN(share(row)) ? row[key] / top : share(row));
  /** @param {Row} row */
  const cell = row => {
    const used = share(row);
    const percentage = !Number.isNaN(used) && h('small', { class: used >= full && 'warm' }, withUnit(percent, used));
    return [percentage, ` ${brief(unit, row[key])}`, bar(value(row), used >= full)];
  };
  return { key, title, number: true, value, cell };
}
