// @ts-check
// The core-hours and GiB-hours that namespaces, or their groups by a label, have requested and used.
import { fileName } from '../csv.js';
import { h } from '../dom.js';
import { bar, Table } from '../table.js';
import { count } from '../units.js';
import { LabelChoice } from './capacitylabel.js';

/** @typedef {Schemas['Capacities']['hours']} Hours */
/** @typedef {Hours['sum']} Item */

/** The fields of an item that hold hours, with their titles. */
const fields = /** @type {const} */ ([
  ['requestedCoreHours', 'Core-hours requested'],
  ['usedCoreHours', 'Core-hours used'],
  ['requestedGibHours', 'GiB-hours requested'],
  ['usedGibHours', 'GiB-hours used'],
]);

/** @type {import('../csv.js').Format<Item>} */
const csv = {
  name: 'capacity-hours',
  columns: {
    name: item => item.name,
    namespaces: item => item.namespaces,
    ...Object.fromEntries(fields.map(([field]) => [field, (/** @type {Item} */ item) => item[field]])),
  },
};

/** @param {number} hours */
function hoursText(hours) {
  if (hours > 0 && hours < 0.005) return '<0.01';
  const digits = hours >= 1000 ? 0 : 2;
  return hours.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** @param {Item} sum */
const sumText = sum =>
  `In this time range, the pods of ${count(sum.namespaces, 'namespace')} requested ` +
  `${hoursText(sum.requestedCoreHours)} core-hours and used ${hoursText(sum.usedCoreHours)}. ` +
  `They requested ${hoursText(sum.requestedGibHours)} GiB-hours and used ${hoursText(sum.usedGibHours)}.`;

export class CapacityHours {
  sum = h('p');

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.label = new LabelChoice(page, 'namespaceLabel', 'Add up by', 'namespace');
    /** @type {Table<Item>} */
    this.table = new Table({ title: 'Namespaces', sort: 'requestedCoreHours', csv });
    this.element = h(
      'section',
      { id: 'capacity-hours', 'aria-label': 'Core-hours and GiB-hours', hidden: true },
      h('h2', { class: 'part' }, 'Core-hours and GiB-hours'),
      this.sum,
      this.label.element,
      this.table.element,
    );
  }

  /**
   * @param {Hours} hours
   * @returns {import('../table.js').Column<Item>[]} Requests and usage share the scale of their bars.
   */
  columns({ label, items }) {
    /** @param {Item} item */
    const name = item =>
      label
        ? [item.name, h('small', { class: 'below' }, count(item.namespaces, 'namespace'))]
        : h('a', { href: this.page.link('ns', item.name) }, item.name);
    const topCores = items.reduce((top, item) => Math.max(top, item.requestedCoreHours, item.usedCoreHours), 0);
    const topGib = items.reduce((top, item) => Math.max(top, item.requestedGibHours, item.usedGibHours), 0);
    return [
      { key: 'name', title: label ?? 'Namespace', value: item => item.name, cell: name },
      ...fields.map(([key, title]) => {
        const top = key.endsWith('CoreHours') ? topCores : topGib;
        /** @param {Item} item */
        const value = item => item[key];
        /** @param {Item} item */
        const cell = item => [hoursText(item[key]), bar(item[key] / top, false)];
        return { key, title, number: true, value, cell };
      }),
    ];
  }

  /** @param {Schemas['Capacities']} response */
  show({ hours, coverage }) {
    this.element.hidden = false;
    this.sum.textContent = hours.items.length ? sumText(hours.sum) : 'No pods are known in this time range.';
    this.label.offer(hours.labels);
    this.table.show(hours.items, {
      title: hours.label ? 'Groups of namespaces' : 'Namespaces',
      columns: this.columns(hours),
      note: hours.notes.join(' '),
      csv: { ...csv, name: fileName(csv.name, coverage) },
    });
  }
}
