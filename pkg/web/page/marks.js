// The marks of events above a chart.
import { h } from './dom.js';
import { between, here, write } from './state.js';
import { count, moment } from './units.js';

// byWeight lists the types of events. Merged marks take the shape of the first.
const byWeight = ['node_lost', 'rollout', 'oom_kill', 'eviction', 'node_deleted', 'node_added', 'node_ready', 'failure', 'restart', 'warning'];
const weight = ({ type }) => byWeight.includes(type) ? byWeight.indexOf(type) : byWeight.length;

const apart = 22; // the least distance between marks, in pixels
const listed = 6; // the number of events that a tooltip lists

// glyph returns the symbol of a type of event. The style sheet gives it a shape
// and a colour.
export const glyph = type => h('i', { class: 'glyph', 'data-type': type, 'aria-hidden': 'true' });

// Marks is a strip of links. It calls explain(time, content) while the pointer
// or the focus is on one, and explain() afterwards.
export class Marks {
  constructor(explain) {
    this.explain = explain;
    this.groups = []; // {time, type, marks}, where time and type are those of the weightiest mark
    this.element = h('div', { class: 'marks' });
  }

  // show places marks of {time, type, text, href} along the time axis of a plot.
  show(marks, plot) {
    const { first, last, step } = plot.history;
    this.groups = [];
    for (const mark of marks.filter(({ time }) => time >= first && time <= last + step).sort((a, b) => weight(a) - weight(b) || a.time - b.time)) {
      const x = plot.x(mark.time), distance = group => Math.abs(group.x - x);
      const [near] = this.groups.filter(group => distance(group) < apart).sort((a, b) => distance(a) - distance(b));
      if (near) near.marks.push(mark);
      else this.groups.push({ x, time: mark.time, type: mark.type, marks: [mark] });
    }
    this.groups.sort((a, b) => a.time - b.time);
    const focused = this.element.contains(document.activeElement) && document.activeElement.dataset.time;
    this.element.replaceChildren(...this.groups.map(group => this.link(group)));
    if (focused) this.element.querySelector(`[data-time="${focused}"]`)?.focus({ preventScroll: true });
  }

  // link returns the element of a group. That of several marks zooms in on them,
  // until they are too close in time to be separated.
  link({ x, time, type, marks }) {
    const some = marks.slice(0, listed).sort((a, b) => a.time - b.time), more = marks.length > listed ? `and ${count(marks.length - listed, 'other event')}` : '';
    const times = marks.map(mark => mark.time), state = here(), period = between(Math.min(...times) - 120, Math.max(...times) + 120);
    const href = marks.length > 1 && period.seconds < state.time.seconds / 2 ? write({ ...state, time: period }) : marks[0].href;
    const enter = () => this.explain(time, [some.map(mark => h('p', {}, glyph(mark.type), h('time', {}, moment(mark.time, true)), h('span', {}, mark.text))), more && h('p', { class: 'soft' }, more)]);
    const leave = () => this.explain();
    const element = h('a', { href, tabindex: 0, role: href ? null : 'img', 'data-time': time, 'data-type': type,
      'aria-label': (marks.length > 1 ? `${marks.length} events: ` : '') + [...some.map(mark => `${moment(mark.time, true)} ${mark.text}`), more].filter(Boolean).join('; '),
      onpointerenter: enter, onfocus: enter, onpointerleave: leave, onblur: leave, onkeydown: event => event.key === 'Escape' && leave() },
    glyph(type), marks.length > 1 && h('small', {}, marks.length > 9 ? '+' : String(marks.length)));
    element.style.left = `${x}px`;
    return element;
  }
}
