// A list of what happened in the page's time range.
import { now, ownFailure, states } from './api.js';
import { noEvents } from './coverage.js';
import { csvButton, fileName, saveCSV } from './csv.js';
import { h, replace } from './dom.js';
import { EventFeed, byNode, facts, foldKey, fullName, pathOf, predicate, rankOf, typeOf, workloadPath } from './events.js';
import { glyph } from './marks.js';
import { eventColumns } from './records.js';
import { write } from './state.js';
import { failedPart } from './status.js';
import { clock, count, day, sameDay, stamp } from './units.js';

// batch is the number of rows that "Show more" adds, and of the repetitions that
// an opened row lists.
const batch = 100;

// A Timeline lists the events of a namespace, a node, a pod, a workload
// ({kind, name} or 'Kind/name'), or the cluster. marks has them for charts. It
// is hidden if the server has no events, and then unavailable is the reason.
export class Timeline {
  marks = [];
  opened = new Set();

  /**
   * @param {Page} page
   * @param {{namespace?: string, node?: string, pod?: string, workload?: ObjectRef | string, types?: string[], some?: number}} [selection]
   */
  constructor(page, { namespace, node, pod, workload, types, some = 8 } = {}) {
    Object.assign(this, { page, namespace, some, filtered: Boolean(types) });
    if (workload?.kind) workload = `${workload.kind}/${workload.name}`;
    const path = namespace ? `event/${encodeURIComponent(namespace)}` : 'event';
    const filter = Object.fromEntries(Object.entries({ node, pod, workload }).filter(([, value]) => value));
    this.feed = new EventFeed(page.state.time, parameters => page.get(path, { ...filter, ...parameters }), types);
    this.unavailable = states ? '' : 'This server has no events. They need an aggregator that watches the API server.';
    this.element = h('section', { class: 'timeline', hidden: true });
  }

  // update does not throw if the query fails, so that the rest of a view still
  // appears.
  async update(report) {
    if (this.unavailable) return;
    try {
      if (!await this.feed.update() && !this.error) return;
      this.error = '';
      report('events', this.feed.coverage);
    } catch (error) {
      if ([403, 404, 501].includes(ownFailure(error).status) && !this.feed.coverage) {
        this.unavailable = error.message;
        return;
      }
      this.error = error.message;
      report('events', error.coverage ?? failedPart);
    }
    this.marks = this.feed.events.filter(({ type }) => type !== 'warning').map(event =>
      ({ time: event.time, type: event.type, text: `${fullName(event)} ${predicate(event)}`, href: this.link(event) })).reverse();
    this.draw();
  }

  name(object) { return this.namespace ? object.name : fullName(object); }

  link(event, path = pathOf(event)) { return path ? this.page.linkAt(event.time, ...path) : null; }

  draw() {
    const { page, feed: { events, unlisted, coverage } } = this, { time } = page.state;
    const nearest = time.at && events.toSorted((a, b) => Math.abs(a.time - time.at) - Math.abs(b.time - time.at) || rankOf(a) - rankOf(b))[0];
    const rows = [...Map.groupBy(events, rowKey).values()];
    const rank = row => row.includes(nearest) ? -1 : rankOf(row[0]);
    const chosen = new Set(rows.toSorted((a, b) => rank(a) - rank(b)).slice(0, this.some)), more = rows.length - chosen.size;
    const days = Map.groupBy(rows.filter(row => chosen.has(row)), row => date(row[0]));
    const all = write({ path: ['events'], time, options: { namespace: this.namespace } });
    this.element.hidden = false;
    replace(this.element,
      events.length > 0 && csvButton('events', () => this.save()),
      page.state.path[0] === 'events' ? h('h2', { class: 'unseen' }, 'Timeline') : h('h2', {}, 'Timeline', ' ', h('small', {}, h('a', { href: all }, this.namespace ? `all events in ${this.namespace}` : 'all events'))),
      this.error ? h('p', { class: 'bad' }, `The query for events failed: ${this.error}`) : '',
      coverage && !events.length ? h('p', { class: 'soft' }, noEvents(coverage, this.filtered)) : '',
      [...days.values()].map(same => [h('h3', {}, heading(same[0][0].time)), h('ol', {}, same.map(row => this.row(row, row.includes(nearest))))]),
      more ? h('button', { type: 'button', class: 'more', 'data-key': 'more', onclick: () => { this.some += batch; this.draw(); } },
        more > batch ? `Show ${batch} more of ${more.toLocaleString('en')}` : `Show ${more} more`) : '',
      unlisted ? h('p', { class: 'soft' }, `Not shown: ${count(unlisted, 'older event')}. Select a shorter or an earlier time range.`) : '');
  }

  save() {
    const { events, unlisted, coverage } = this.feed;
    const name = fileName('events', { listed: events.length, total: events.length + unlisted, complete: coverage.complete });
    saveCSV({ name, columns: eventColumns }, events);
  }

  // row renders an event and its earlier repetitions.
  row(events, nearest) {
    const [event] = events, { type, message } = event, omitted = events.reduce((sum, one) => sum + (one.omitted ?? 0), 0);
    const objects = new Set(events.map(fullName)).size, first = clock(events.at(-1).time), span = first === clock(event.time) ? '' : ` between ${first} and ${clock(event.time)}`;
    // A warning's count includes occurrences before the range, so it is not summed.
    const counted = type !== 'warning' && events.length > objects;
    const repeated = (counted ? ` ${count(events.length + omitted, 'time')}` : events.length > objects ? ' repeatedly' : '') + span;
    const details = events.every(one => facts(one) === facts(event)) ? facts(event) : '', plural = objects > 1 && (byNode(event) || !event.container);
    return h('li', { 'data-type': type, 'aria-current': nearest ? 'time' : null },
      when(event), h('span', { class: 'type' }, glyph(type), typeOf(event).label),
      h('div', {}, this.subject(event, objects), ` ${predicate(event, plural)}${repeated}`, details ? h('span', { class: 'soft' }, ` (${details})`) : '', '. ',
        events.length === 1 && event.count ? h('span', { class: 'soft' }, `${event.count.toLocaleString('en')} times so far. `) : '',
        omitted && !counted ? h('span', { class: 'soft' }, `Not listed: ${count(omitted, 'more event')} of this object. `) : '',
        events.length > 1 ? this.repetitions(events) : '', message ? h('span', { class: 'message' }, message) : ''));
  }

  // subject names the object of an event, or the number of objects in its row.
  subject(event, objects) {
    const { kind, namespace, container, workload, node } = event, href = this.link(event);
    if (objects > 1 && byNode(event)) return [`${count(objects, 'pod')} on `, h('a', { href: this.link(event, ['node', node]) }, node)];
    const object = objects > 1
      ? [`${count(objects, kind === 'Pod' ? 'pod' : kind)} of `, h('a', { href: this.link(event, workloadPath(event)) }, this.name({ namespace, name: workload.name }))]
      : [`${container && kind === 'Pod' ? 'pod' : kind} `, h(href ? 'a' : 'span', { href }, this.name(event))];
    return container ? [`Container ${container} in `, object] : object;
  }

  repetitions(events) {
    const key = rowKey(events[0]), list = h('ul');
    const fill = () => list.replaceChildren(...events.slice(0, batch).map(event => h('li', {}, when(event), ' ', h('a', { href: this.link(event) }, this.name(event)), ' ',
      h('span', { class: 'soft' }, [event.node && event.kind === 'Pod' && `on ${event.node}`, facts(event), event.message].filter(Boolean).join(', ')))),
    events.length > batch ? h('li', { class: 'soft' }, `and ${events.length - batch} earlier`) : '');
    const ontoggle = ({ target }) => {
      this.opened[target.open ? 'add' : 'delete'](key);
      if (target.open && !list.firstChild) fill();
    };
    if (this.opened.has(key)) fill();
    return h('details', { open: this.opened.has(key), ontoggle }, h('summary', { 'data-key': key }, 'List them'), list);
  }
}

const date = ({ time }) => stamp(time).slice(0, 10);

// Events of different days never share a row.
const rowKey = event => date(event) + foldKey(event);

const when = ({ time }) => h('time', { datetime: new Date(time * 1000).toISOString() }, clock(time, true));

const heading = time => `${sameDay(time, now()) ? 'Today, ' : sameDay(time, now() - 86400) ? 'Yesterday, ' : ''}${day(time)}`;
