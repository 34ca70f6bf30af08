// Sortable tables that show more rows on request.
import { h } from './dom.js';
import { highest, mean, newest } from './history.js';
import { spark } from './spark.js';
import { here, keepOption } from './state.js';
import { brief, percent, withUnit } from './units.js';

// A Table keeps its sort order and length when its rows are replaced. A column
// is {title, value(row) to sort by, cell(row) to show, number, class}.
// ordered() is called when the user changes the sort order. The URL keeps the
// order in the option named option, as in sort=-cpu for descending. Each table
// of a view needs its own option, or null for none.
export class Table {
  constructor({ title, columns, sort, descending = true, option = 'sort', some = 10, ordered = () => {} }) {
    Object.assign(this, { title, columns, sort, descending, option, some, ordered, rows: [] });
    const kept = option && here().options[option];
    if (kept) Object.assign(this, { sort: kept.replace(/^-/, ''), descending: kept.startsWith('-') });
    this.element = h('section', { class: 'table' });
  }

  show(rows, { title = this.title, columns = this.columns, note } = {}) {
    Object.assign(this, { rows, title, columns, note });
    this.draw();
  }

  draw() {
    const shown = this.sorted().slice(0, this.some), more = this.rows.length - shown.length;
    // Keep the keyboard focus across redraws.
    const focused = this.element.contains(document.activeElement) ? document.activeElement : null;
    const again = focused?.id ? `#${focused.id}` : focused?.dataset.column ? `[data-column="${focused.dataset.column}"]`
      : focused?.getAttribute('href') ? `[href="${CSS.escape(focused.getAttribute('href'))}"]` : null;
    this.element.replaceChildren(h('h2', {}, this.title),
      this.rows.length ? h('table', {},
        h('thead', {}, h('tr', {}, this.columns.map(column => this.head(column)))),
        h('tbody', {}, shown.map(row => h('tr', { class: row.class }, this.columns.map((column, i) =>
          h(i ? 'td' : 'th', { scope: i ? null : 'row', class: classes(column), 'data-title': i ? column.title : null }, column.cell(row))))))) : '',
      this.note ? h('p', { class: 'soft' }, this.note) : '',
      more > 0 ? h('button', { type: 'button', class: 'more', onclick: () => { this.some += 100; this.draw(); } },
        more > 100 ? `Show 100 more of ${more.toLocaleString('en')}` : `Show ${more} more`) : '');
    if (again) this.element.querySelector(again)?.focus({ preventScroll: true });
  }

  head(column) {
    const sorted = column.key === this.sort;
    const sort = () => {
      this.descending = sorted ? !this.descending : Boolean(column.number);
      this.sort = column.key;
      if (this.option) keepOption(this.option, (this.descending ? '-' : '') + this.sort);
      this.draw();
      this.ordered();
    };
    return h('th', { scope: 'col', class: classes(column), 'aria-sort': sorted ? (this.descending ? 'descending' : 'ascending') : null },
      h('button', { type: 'button', 'data-column': column.key, onclick: sort }, column.title));
  }

  // sorted returns the sorted rows, with unknown values last. Without a sort
  // column, it returns them unchanged.
  sorted() {
    if (!this.sort) return this.rows;
    const { value } = this.columns.find(column => column.key === this.sort) ?? this.columns[0];
    const sign = this.descending ? -1 : 1;
    const unknown = v => v === undefined || Number.isNaN(v);
    return this.rows.toSorted((a, b) => {
      const x = value(a), y = value(b);
      if (unknown(x) || unknown(y)) return unknown(x) - unknown(y);
      return x < y ? -sign : x > y ? sign : 0;
    });
  }
}

const classes = column => [column.number && 'number', column.class].filter(Boolean).join(' ') || null;

// usage returns a numeric column with a bar. The bar shows share(row), the used
// share of the capacity, if that is known. Otherwise it is relative to the
// highest value.
export function usage({ key, title, unit, rows, share = () => NaN }) {
  const top = highest(rows.map(row => row[key]));
  const cell = row => {
    const value = row[key], used = share(row), hot = used >= full;
    const bar = h('i', { class: hot ? 'bar hot' : 'bar' });
    const length = Number.isNaN(used) ? value / top : Math.min(1, used);
    bar.style.width = value > 0 ? `${Math.max(1, length * 100)}%` : 0;
    return [Number.isNaN(used) ? '' : h('small', { class: hot ? 'warm' : null }, withUnit(percent, used)), ` ${brief(unit, value)}`, bar];
  };
  const value = row => Number.isNaN(share(row)) ? row[key] / (top || 1) : share(row);
  return { key, title, number: true, value, cell };
}

// full is the used share at which a resource counts as hot.
export const full = 0.9;

// trend returns a column with a sparkline and the change between the means of
// its first and last sixth. It omits changes of less than a tenth or less than
// least.
export function trend({ key, title, unit, least, values }) {
  const change = row => {
    const known = values(row)?.filter(value => !Number.isNaN(value)) ?? [];
    const part = Math.ceil(known.length / 6), first = mean(known.slice(0, part)), by = mean(known.slice(-part)) - first;
    return Math.abs(by) >= Math.max(least, first / 10) ? by : 0;
  };
  const cell = row => {
    const series = values(row), by = change(row);
    if (!series || Number.isNaN(newest(series))) return '';
    return [spark(series, `over time, at most ${withUnit(unit, highest(series))}`),
      h('span', { class: by > 0 ? 'change up' : 'change' }, by ? `${by > 0 ? '▲' : '▼'} ${brief(unit, Math.abs(by))}` : '')];
  };
  return { key, title, number: true, class: 'trend', value: change, cell };
}
