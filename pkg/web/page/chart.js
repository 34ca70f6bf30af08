// Charts over time, with a legend, a tooltip and marks for events.
import { noSamples } from './coverage.js';
import { h } from './dom.js';
import { highest, newest } from './history.js';
import { Marks } from './marks.js';
import { Plot } from './plot.js';
import { between, here, write } from './state.js';
import { moment, withUnit } from './units.js';

const maxRules = 8; // with more marks, their vertical lines would hide the data
const maxTipRows = 12;

// All charts of a page share one cursor. Dragging over a chart zooms in, and
// adds zoomOptions to the URL.
export class Chart {
  /**
   * @param {Page} page
   * @param {string} title
   * @param {Unit} unit
   */
  constructor(page, title, unit, zoomOptions = {}) {
    Object.assign(this, { page, title, unit, zoomOptions });
    page.canvases.add(this);
    this.heading = h('h2', {}, title);
    this.canvas = h('canvas', { role: 'img', 'aria-label': title });
    this.strip = new Marks((time, content) => this.explain(time, content));
    this.tip = h('div', { class: 'tip', role: 'tooltip', hidden: true });
    this.legend = h('p', { class: 'legend' });
    this.element = h('figure', { class: 'chart' }, this.heading, h('div', { class: 'plot' }, this.strip.element, this.canvas, this.tip), this.legend);
    this.listen();
    new ResizeObserver(() => this.draw()).observe(this.canvas);
  }

  // show draws one value for each step of history, which is {first, last, step,
  // size, coverage}.
  //   - lines are {label, color, values, width}. A line is dotted if it has isDotted, or where its certain(i)
  //     is false, and may have its own history. One without a label is only drawn.
  //     One with hasEnded has no value in the legend.
  //   - bands are {label, href, color, values}, stacked with the first on top.
  //     They are hatched where certain(i) is false.
  //   - peaks are bars on top of the bands; see peaks.js.
  //   - levels are horizontal lines of {label, value}.
  //   - marks are events of {time, type, text, href}.
  //   - note(i) is added to the legend and the tooltip.
  //   - bounds are {floor, ceiling}. A value at one of them is written with < or >.
  //   - emptyText replaces the explanation of a chart without values.
  /**
   * @param {{title?: string, history: object, lines?: object[], bands?: object[], levels?: object[], marks?: object[],
   *   peaks?: object[], certain?: (i: number) => boolean, note?: (i: number) => Child, emptyText?: string,
   *   bounds?: {floor?: number, ceiling?: number}}} content
   */
  show({ title = this.title, history, lines = [], bands = [], peaks = [], levels = [], marks = [], certain = () => true, note, emptyText, bounds = {} }) {
    bands = bands.map((band, i) => ({ color: `band${i + 1}`, ...band }));
    Object.assign(this, { title, history, lines, bands, peaks, levels, marks, certain, note, emptyText, bounds, stressed: undefined });
    this.total = Float64Array.from({ length: history.size }, (_, i) => bands.some(({ values }) => values[i] >= 0) ? bands.reduce((sum, { values }) => sum + (values[i] || 0), 0) : NaN);
    const curves = [this.total, ...lines.map(line => line.values)];
    this.empty = curves.every(values => Number.isNaN(newest(values)));
    this.highest = Math.max(this.unit.least ?? 0, ...curves.map(highest), ...peaks.map(({ top }) => top));
    // A level far above the data would flatten the lines, so only the legend
    // shows it.
    for (const { value } of levels) if (value < 3 * this.highest) this.highest = Math.max(this.highest, value);
    this.lowest = -Math.max(0, ...curves.map(values => highest(values.map(value => -value))));
    this.scale = this.unit(Math.max(this.highest, -this.lowest));
    this.heading.textContent = this.empty || !this.scale.name ? title : `${title} (${this.scale.name})`;
    const peakOf = (label, values) => Math.max(highest(values), ...peaks.filter(peak => peak.label === label).map(({ value }) => value));
    this.canvas.setAttribute('aria-label', `${title}: ` + [...lines, ...bands].filter(({ label }) => label).map(({ label, values }) =>
      `${label} ${this.format(newest(values))}, at most ${this.format(peakOf(label, values))}`).join('; '));
    this.element.classList.toggle('stacked', bands.length > 0);
    this.draw();
  }

  /** @param {number} value */
  format(value) {
    const { floor = -Infinity, ceiling = Infinity } = this.bounds;
    const text = withUnit(this.unit, value);
    if (!Number.isFinite(value)) return text;
    if (value >= ceiling) return `>${text}`;
    return value <= floor ? `<${text}` : text;
  }

  // draw renders everything for the current size and theme.
  draw() {
    if (!this.history || !this.canvas.clientWidth) return;
    this.strip.show(this.marks, new Plot(this.canvas, this));
    this.paint();
    this.drawLegend();
  }

  paint() {
    if (!this.history || !this.canvas.clientWidth) return;
    const plot = this.plot = new Plot(this.canvas, this), { at } = this.page.state.time;
    const ruled = this.strip.groups.filter(({ type }) => type !== 'restart'); // restarts are too common
    plot.axes(!this.empty, !this.empty && at);
    if (this.bands.length) {
      plot.bands(this.bands, this.total, this.stressed);
      plot.peaks(this.peaks, this.total);
      plot.hatch(this.total.length, this.certain);
      plot.line({ values: this.total.map((value, i) => this.certain(i) ? NaN : value), color: 'bad', certain: () => false });
    }
    if (ruled.length <= maxRules && !this.empty) for (const { time } of ruled) plot.rule(time, 'rule', [2, 3]);
    for (const line of this.lines) plot.line(line);
    if (at && !this.empty) plot.pin(at);
    plot.levels(this.levels);
    if (this.empty) plot.notice(this.emptyText ?? noSamples(this.history.coverage));
    if (this.from !== undefined) plot.select(this.from, this.cursor ?? this.from);
    if (this.cursor !== undefined) plot.rule(this.cursor, 'soft');
  }

  // drawLegend lists the bands as links, and the lines with their newest values.
  drawLegend() {
    const stress = band => () => {
      this.stressed = band;
      this.paint();
    };
    const focused = this.legend.contains(document.activeElement) && document.activeElement.getAttribute('href');
    this.legend.replaceChildren(
      ...this.bands.map(band => h(band.href ? 'a' : 'span', { href: band.href, title: band.label, onpointerenter: stress(band), onfocus: stress(band), onpointerleave: stress(), onblur: stress() },
        swatch(band, 'band'), band.label)),
      ...this.lines.filter(line => line.label).map(line => h('span', {}, swatch(line), `${line.label} `, h('b', {}, this.format(line.hasEnded ? NaN : newest(line.values))))),
      ...this.levels.filter(level => level.value > this.plot.ceiling).map(level => h('span', {}, `${level.label} ${withUnit(this.unit, level.value)}`)),
      ...[this.note?.(this.history.size - 1) ?? ''].flat());
    if (focused) this.legend.querySelector(`[href="${CSS.escape(focused)}"]`)?.focus({ preventScroll: true });
  }

  // valuesAt returns the content of the tooltip for a time.
  valuesAt(time) {
    const index = ({ first, step }, at) => Math.round((at - first) / step), { first, step } = this.history;
    const i = index(this.history, time), at = first + i * step;
    const row = (label, value, key) => h('p', {}, key, h('span', {}, label), h('b', {}, this.format(value)));
    const lines = this.lines.filter(line => line.label).map(line => ({ ...line, value: line.values[index(line.history ?? this.history, at)] }));
    if (lines.length > maxTipRows) lines.sort((a, b) => (b.value || 0) - (a.value || 0));
    return [h('time', {}, moment(at, step < 60)),
      lines.slice(0, maxTipRows).map(line => row(line.label, line.value, swatch(line))),
      lines.length > maxTipRows && h('p', { class: 'soft' }, `and ${lines.length - maxTipRows} more`),
      this.bands.filter(({ values }) => values[i] >= 0).map(band => row(band.label, band.values[i], swatch(band, 'band'))),
      this.bands.length > 1 && row('sum', this.total[i], h('i', { class: 'swatch' })),
      // A bar is too narrow to point at exactly.
      this.peaks.filter(peak => Math.abs(peak.index - i) <= 1).sort((a, b) => b.top - a.top).slice(0, 1)
        .map(peak => row(`peak of ${peak.label}`, peak.value, swatch(peak))),
      this.note?.(i)];
  }

  // explain moves the cursor of all charts to a time, and shows a tooltip beside
  // it. Without arguments, it removes both.
  explain(time, content) {
    this.page.canvases.forEach(canvas => canvas.pointAt?.(time));
    this.tip.hidden = !content;
    if (!content) return;
    this.tip.replaceChildren(h('div', {}, content));
    const x = this.plot.x(time), width = this.tip.offsetWidth, room = this.plot.width - width;
    this.tip.style.left = `${Math.max(0, x + 12 <= room ? x + 12 : x - 12 - width)}px`;
  }

  pointAt(time) {
    this.cursor = time;
    this.paint();
  }

  listen() {
    const at = event => this.plot.timeAt(event.clientX - this.canvas.getBoundingClientRect().left);
    const point = event => this.plot && this.explain(at(event), !this.empty && this.valuesAt(at(event)));
    const end = () => {
      this.from = undefined;
      this.explain();
    };
    this.canvas.addEventListener('pointermove', point);
    this.canvas.addEventListener('pointerleave', end);
    this.canvas.addEventListener('pointercancel', end);
    this.canvas.addEventListener('pointerdown', event => {
      if (!this.plot || event.button) return;
      this.canvas.setPointerCapture(event.pointerId);
      this.from = at(event);
      point(event);
    });
    this.canvas.addEventListener('pointerup', event => {
      if (this.from === undefined) return;
      const from = this.from, to = at(event), state = here();
      end();
      if (Math.abs(this.plot.x(to) - this.plot.x(from)) <= 6) return;
      location.hash = write({ ...state, time: between(Math.min(from, to), Math.max(from, to)), options: { ...state.options, ...this.zoomOptions } });
    });
  }
}

/** @param {{color: string, isDotted?: boolean}} line */
export function swatch({ color, isDotted }, shape = 'line') {
  const element = h('i', { class: `swatch ${isDotted ? 'dotted' : shape}` });
  element.style.background = `var(--${color})`;
  return element;
}
