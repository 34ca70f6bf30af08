// Line charts over time, drawn on a canvas.
import { noSamples } from './coverage.js';
import { color, context, h } from './dom.js';
import { highest, newest } from './history.js';
import { between } from './state.js';
import { clock, day, moment } from './units.js';

const left = 46, right = 6, top = 10, bottom = 20; // margins in pixels
const font = '11px system-ui, sans-serif';

// All charts of a page share one cursor. Dragging over a chart zooms in.
export class Chart {
  constructor(page, title, unit) {
    Object.assign(this, { page, title, unit });
    page.canvases.add(this);
    this.heading = h('h2', {}, title);
    this.canvas = h('canvas', { role: 'img', 'aria-label': title });
    this.legend = h('p', { class: 'legend' });
    this.element = h('figure', { class: 'chart' }, this.heading, this.canvas, this.legend);
    this.listen();
    new ResizeObserver(() => this.draw()).observe(this.canvas);
  }

  // show draws lines of {label, color, values}, with one value per step. A line
  // is dotted where its certain(i) is false. levels are horizontal lines of
  // {label, value}, and marks are vertical lines of {time, label}. note(i) is
  // added to the legend.
  show({ title = this.title, history, lines, levels = [], marks = [], note }) {
    Object.assign(this, { title, history, lines, levels, marks, note });
    this.empty = lines.every(line => Number.isNaN(newest(line.values)));
    this.highest = Math.max(this.unit.least ?? 0, ...lines.map(line => highest(line.values)));
    // A level far above the data would flatten the lines, so only the legend
    // shows it.
    for (const { value } of levels) if (value < 3 * this.highest) this.highest = Math.max(this.highest, value);
    this.scale = this.unit(this.highest);
    this.heading.textContent = this.empty ? title : `${title} (${this.scale.name})`;
    this.canvas.setAttribute('aria-label', `${title}: ` + lines.map(line =>
      `${line.label} ${this.write(newest(line.values))}, at most ${this.write(highest(line.values))}`).join('; '));
    this.draw();
  }

  write(value) { return this.scale.write(value) + (Number.isNaN(value) ? '' : ` ${this.scale.name}`); }

  x(time) {
    const { first, last } = this.history;
    return left + (time - first) / Math.max(1, last - first) * (this.width - left - right);
  }

  y(value) { return this.height - bottom - value / this.ceiling * (this.height - top - bottom); }

  timeAt(x) {
    const { first, last } = this.history;
    return first + Math.min(1, Math.max(0, (x - left) / (this.width - left - right))) * (last - first);
  }

  draw() {
    this.width = this.canvas.clientWidth;
    this.height = this.canvas.clientHeight;
    if (!this.history || !this.width) return;
    const c = context(this.canvas, this.width, this.height);
    c.font = font;
    this.drawAxes(c);
    for (const level of this.levels) this.drawLevel(c, level);
    for (const line of this.lines) this.drawLine(c, line);
    this.drawMarks(c);
    if (this.empty) {
      c.fillStyle = color('soft');
      c.textAlign = 'center';
      c.fillText(noSamples(this.history.coverage), (this.width + left) / 2, this.height / 2);
    }
    this.drawCursor(c);
    this.drawLegend();
  }

  drawAxes(c) {
    const step = valueStep(this.highest / this.scale.size || 1, this.scale.binary) * this.scale.size;
    this.ceiling = Math.max(step, this.highest * 1.05);
    c.strokeStyle = color('grid');
    c.fillStyle = color('soft');
    c.textAlign = 'right';
    c.textBaseline = 'middle';
    // Tick labels such as 0.5 can need more digits than the values.
    const digits = Math.max(0, Math.ceil(-Math.log10(step / this.scale.size) - 1e-9));
    for (let value = 0; value <= this.ceiling; value += step) {
      line(c, left, this.y(value), this.width - right, this.y(value));
      if (!this.empty) c.fillText((value / this.scale.size).toFixed(digits), left - 6, this.y(value));
    }
    c.textAlign = 'center';
    c.textBaseline = 'alphabetic';
    const { first, last } = this.history;
    const every = timeStep(last - first, Math.max(2, (this.width - left) / 80));
    const zone = new Date(first * 1000).getTimezoneOffset() * 60;
    for (let time = Math.ceil((first - zone) / every) * every + zone; time <= last; time += every) {
      line(c, this.x(time), top, this.x(time), this.height - bottom);
      const text = every >= 86400 ? day(time) : clock(time, every < 60);
      c.fillText(text, Math.min(this.width - c.measureText(text).width / 2, this.x(time)), this.height - 5);
    }
  }

  drawLine(c, { values, color: name, certain = () => true }) {
    const { first, step } = this.history;
    c.strokeStyle = c.fillStyle = color(name);
    c.lineWidth = 1.6;
    c.lineJoin = 'round';
    let dotted = false;
    c.beginPath();
    for (let i = 0; i < values.length; i++) {
      if (Number.isNaN(values[i])) continue;
      const x = this.x(first + i * step), y = this.y(values[i]);
      if (i > 0 && !Number.isNaN(values[i - 1])) {
        const uncertain = !certain(i) || !certain(i - 1);
        if (uncertain !== dotted) {
          stroke(c, dotted);
          dotted = uncertain;
          c.beginPath();
          c.moveTo(this.x(first + (i - 1) * step), this.y(values[i - 1]));
        }
        c.lineTo(x, y);
      } else {
        c.moveTo(x, y);
        if (!(i + 1 < values.length) || Number.isNaN(values[i + 1])) c.fillRect(x - 1, y - 1, 2, 2); // an isolated point
      }
    }
    stroke(c, dotted);
    c.lineWidth = 1;
  }

  drawLevel(c, { value, label, color: name = 'soft' }) {
    if (value > this.ceiling) return;
    c.strokeStyle = c.fillStyle = color(name);
    c.setLineDash([6, 4]);
    line(c, left, this.y(value), this.width - right, this.y(value));
    c.setLineDash([]);
    c.textAlign = 'left';
    c.fillText(label, left + 4, this.y(value) - 4);
  }

  drawMarks(c) {
    c.strokeStyle = c.fillStyle = color('warm');
    c.textAlign = 'left';
    let free = 0; // where the last label ends
    for (const { time, label } of this.marks) {
      const x = this.x(time), end = x + 4 + c.measureText(label).width;
      c.setLineDash([3, 3]);
      line(c, x, top, x, this.height - bottom);
      c.setLineDash([]);
      if (x < free || end > this.width) continue;
      c.fillText(label, x + 4, top + 8);
      free = end;
    }
  }

  drawCursor(c) {
    if (this.from !== undefined) {
      c.fillStyle = color('selection');
      c.fillRect(this.x(this.from), top, this.x(this.cursor) - this.x(this.from), this.height - top - bottom);
    }
    if (this.cursor === undefined) return;
    c.strokeStyle = color('soft');
    line(c, this.x(this.cursor), top, this.x(this.cursor), this.height - bottom);
  }

  // drawLegend shows the values at the cursor, or the newest values.
  drawLegend() {
    const { first, step, size } = this.history;
    const i = this.cursor === undefined ? -1 : Math.min(size - 1, Math.round((this.cursor - first) / step));
    this.legend.replaceChildren(
      ...this.lines.map(({ label, color: name, values }) => h('span', {}, h('i', { class: name }), `${label} `,
        h('b', {}, this.scale.write(i < 0 ? newest(values) : values[i])))),
      ...this.levels.filter(level => level.value > this.ceiling).map(level => h('span', {}, `${level.label} ${this.write(level.value)}`)),
      this.note?.(i < 0 ? size - 1 : i) ?? '',
      i < 0 ? '' : h('span', {}, moment(first + i * step, step < 60)));
  }

  pointAt(time) {
    this.cursor = time;
    this.draw();
  }

  listen() {
    const at = event => this.timeAt(event.clientX - this.canvas.getBoundingClientRect().left);
    const point = time => this.page.canvases.forEach(canvas => canvas.pointAt?.(time));
    const end = () => {
      this.from = undefined;
      point(undefined);
    };
    this.canvas.addEventListener('pointermove', event => this.history && point(at(event)));
    this.canvas.addEventListener('pointerleave', end);
    this.canvas.addEventListener('pointercancel', end);
    this.canvas.addEventListener('pointerdown', event => {
      if (!this.history || event.button) return;
      this.canvas.setPointerCapture(event.pointerId);
      this.from = at(event);
    });
    this.canvas.addEventListener('pointerup', event => {
      const from = this.from, to = at(event);
      end();
      if (from !== undefined && Math.abs(this.x(to) - this.x(from)) > 6) this.page.zoom(between(Math.min(from, to), Math.max(from, to)));
    });
  }
}

function line(c, x1, y1, x2, y2) {
  c.beginPath();
  c.moveTo(Math.round(x1) + 0.5, Math.round(y1) + 0.5);
  c.lineTo(Math.round(x2) + 0.5, Math.round(y2) + 0.5);
  c.stroke();
}

function stroke(c, dotted) {
  c.setLineDash(dotted ? [2, 3] : []);
  c.stroke();
  c.setLineDash([]);
}

// valueStep returns a spacing that gives about three grid lines below value: 1,
// 2 or 5 times a power of ten, or a power of two.
function valueStep(value, binary) {
  if (binary && value >= 4) return 2 ** Math.floor(Math.log2(value / 2));
  const power = 10 ** Math.floor(Math.log10(value / 2));
  return power * [5, 2, 1].find(factor => power * factor <= value / 2);
}

const timeSteps = [15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, 86400];
const timeStep = (seconds, most) => timeSteps.find(step => seconds / step <= most) ?? 86400;

// spark returns a sparkline.
export function spark(values, label) {
  const width = 96, height = 20, most = highest(values) || 1;
  let path = '', drawing = false;
  values.forEach((value, i) => {
    const known = !Number.isNaN(value);
    if (known) {
      const x = 1 + i / Math.max(1, values.length - 1) * (width - 2), y = height - 2 - value / most * (height - 4);
      path += `${drawing ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`;
    }
    drawing = known;
  });
  const space = 'http://www.w3.org/2000/svg';
  const svg = document.createElementNS(space, 'svg'), line = document.createElementNS(space, 'path');
  svg.setAttribute('viewBox', `0 0 ${width} ${height}`);
  svg.setAttribute('class', 'spark');
  svg.setAttribute('role', 'img');
  svg.setAttribute('aria-label', label);
  line.setAttribute('d', path);
  svg.append(line);
  return svg;
}
