// A list of what happened in the page's time range.
import { APIError, TokenError, node as agent, now } from './api.js';
import { noEvents } from './coverage.js';
import { h, replace } from './dom.js';
import { EventFeed, facts, fold, fullName, pathOf, predicate, typeOf, workloadPath } from './events.js';
import { write } from './state.js';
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

  constructor(page, { namespace, node, pod, workload, types, some = 8, title = 'Timeline' } = {}) {
    Object.assign(this, { page, namespace, some, title, filtered: Boolean(types) });
    if (workload?.kind) workload = `${workload.kind}/${workload.name}`;
    const path = namespace ? `event/${encodeURIComponent(namespace)}` : 'event';
    const filter = Object.fromEntries(Object.entries({ node, pod, workload }).filter(([, value]) => value));
    this.feed = new EventFeed(page.state.time, parameters => page.get(path, { ...filter, ...parameters }), types);
    this.unavailable = agent ? 'Agents have no events. Open the page of an aggregator.' : '';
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
      if (!(error instanceof APIError) || error instanceof TokenError) throw error;
      if ([403, 404, 501].includes(error.status) && !this.feed.coverage) {
        this.unavailable = error.message;
        return;
      }
      this.error = error.message;
      report('events', error.coverage ?? { ...this.feed.coverage ?? { missing: [] }, complete: false });
    }
    this.marks = this.feed.events.filter(({ type }) => type !== 'warning').map(event =>
      ({ time: event.time, type: event.type, text: `${fullName(event)} ${predicate(event)}`, href: this.link(event) })).reverse();
    this.draw();
  }

  link(event, path = pathOf(event)) { return path ? this.page.linkAt(event.time, ...path) : null; }

  draw() {
    const { page, feed: { events, unlisted, coverage } } = this, { time } = page.state;
    const nearest = time.at && events.toSorted((a, b) => Math.abs(a.time - time.at) - Math.abs(b.time - time.at))[0];
    const date = event => stamp(event.time).slice(0, 10);
    const rows = [...Map.groupBy(events, date).values()].flatMap(fold);
    const rank = row => row.includes(nearest) ? -1 : typeOf(row[0]).rank;
    const chosen = new Set(rows.toSorted((a, b) => rank(a) - rank(b)).slice(0, this.some)), more = rows.length - chosen.size;
    const days = Map.groupBy(rows.filter(row => chosen.has(row)), row => date(row[0]));
    const all = write({ path: ['events'], time, options: { namespace: this.namespace } });
    this.element.hidden = false;
    replace(this.element,
      h('h2', {}, this.title, page.state.path[0] === 'events' ? '' : h('small', {}, h('a', { href: all }, this.namespace ? `all events in ${this.namespace}` : 'all events'))),
      this.error ? h('p', { class: 'bad' }, `The query for events failed: ${this.error}`) : '',
      coverage && !events.length ? h('p', { class: 'soft' }, noEvents(coverage, this.filtered)) : '',
      [...days.values()].map(same => [h('h3', {}, heading(same[0][0].time)), h('ol', {}, same.map(row => this.row(row, row.includes(nearest))))]),
      more ? h('button', { type: 'button', class: 'more', 'data-key': 'more', onclick: () => { this.some += batch; this.draw(); } },
        more > batch ? `Show ${batch} more of ${more.toLocaleString('en')}` : `Show ${more} more`) : '',
      unlisted ? h('p', { class: 'soft' }, `Not shown: ${count(unlisted, 'older event')}. Select a shorter or an earlier time range.`) : '');
  }

  // row renders an event and its earlier repetitions.
  row(events, nearest) {
    const [event] = events, { type, message } = event, omitted = events.reduce((sum, one) => sum + (one.omitted ?? 0), 0);
    // A warning's count includes its earlier occurrences, even before the range.
    const times = type === 'warning' ? 0 : events.length + omitted, since = clock(events.at(-1).time);
    const details = events.every(one => facts(one) === facts(event)) ? facts(event) : '';
    const repeated = events.length === 1 ? '' : times ? ` ${times.toLocaleString('en')} times since ${since}` : ` repeatedly since ${since}`;
    return h('li', { 'data-type': type, 'aria-current': nearest ? 'time' : null },
      when(event), h('span', { class: 'type' }, typeOf(event).label),
      h('div', {}, this.subject(events), ` ${predicate(event)}${repeated}`, details ? h('span', { class: 'soft' }, ` (${details})`) : '', '. ',
        events.length === 1 && event.count ? h('span', { class: 'soft' }, `${event.count.toLocaleString('en')} times so far. `) : '',
        omitted && (!times || events.length === 1) ? h('span', { class: 'soft' }, `Not listed: ${count(omitted, 'more event')} of this object. `) : '',
        message ? h('span', { class: 'message' }, message) : '', events.length > 1 ? this.repetitions(events) : ''));
  }

  subject(events) {
    const [event] = events, { kind, container, workload } = event, objects = new Set(events.map(({ name }) => name)).size;
    const link = (name, href) => h(href ? 'a' : 'span', { href }, this.namespace ? name : fullName({ ...event, name }));
    const object = objects > 1 ? [`${count(objects, kind === 'Pod' ? 'pod' : kind)} of `, link(workload.name, this.link(event, workloadPath(event)))]
      : [`${container && kind === 'Pod' ? 'pod' : kind} `, link(event.name, this.link(event))];
    return container ? [`Container ${container} in `, object] : object;
  }

  repetitions(events) {
    const [{ time, type, reason, namespace, workload, name, container }] = events;
    const key = JSON.stringify([day(time), type, reason, namespace, workload ?? name, container]), list = h('ul');
    const fill = () => list.replaceChildren(...events.slice(0, batch).map(event => h('li', {}, when(event), ' ', h('a', { href: this.link(event) }, event.name), ' ',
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

const when = ({ time }) => h('time', { datetime: new Date(time * 1000).toISOString() }, clock(time, true));

const heading = time => `${sameDay(time, now()) ? 'Today, ' : sameDay(time, now() - 86400) ? 'Yesterday, ' : ''}${day(time)}`;
