// Drawing of axes, lines and stacked bands on a canvas.
import { color, context } from './dom.js';
import { clock, day } from './units.js';
import { offset } from './zone.js';

const left = 46, right = 6, top = 14, bottom = 20; // margins in pixels
const font = '11px system-ui, sans-serif';

// A Plot maps times and values to the pixels of a canvas, and draws there.
// Creating one clears the canvas. Its axes span the steps of history, and the
// values from lowest to highest in the unit of scale.
export class Plot {
  constructor(canvas, { history, lowest, highest, scale }) {
    Object.assign(this, { history, scale, width: canvas.clientWidth, height: canvas.clientHeight });
    this.tick = valueStep((highest - lowest) / scale.size || 1, scale.binary) * scale.size;
    this.floor = lowest * 1.05;
    this.ceiling = Math.max(this.floor + this.tick, highest * 1.05);
    this.c = context(canvas, this.width, this.height);
    this.c.font = font;
  }

  x(time) {
    const { first, last } = this.history;
    return left + share((time - first) / Math.max(1, last - first)) * (this.width - left - right);
  }

  y(value) { return this.height - bottom - (value - this.floor) / (this.ceiling - this.floor) * (this.height - top - bottom); }

  timeAt(x) {
    const { first, last } = this.history;
    return first + share((x - left) / (this.width - left - right)) * (last - first);
  }

  // axes draws the grid and its labels. A label that would touch that of the
  // time at is omitted.
  axes(withValues, at) {
    const { c, tick, scale } = this, { first, last } = this.history;
    c.strokeStyle = color('grid');
    c.fillStyle = color('soft');
    c.textAlign = 'right';
    c.textBaseline = 'middle';
    // Tick labels such as 0.5 can need more digits than the values.
    const digits = Math.max(0, Math.ceil(-Math.log10(tick / scale.size) - 1e-9));
    for (let i = Math.ceil(this.floor / tick); i * tick <= this.ceiling; i++) {
      const value = i * tick;
      this.segment(left, this.y(value), this.width - right, this.y(value));
      if (withValues) c.fillText(tickLabel(value / scale.size, digits), left - 6, this.y(value));
    }
    c.textAlign = 'center';
    c.textBaseline = 'alphabetic';
    const every = timeStep(last - first, Math.max(2, (this.width - left) / 80)), zone = offset(first);
    for (let time = Math.ceil((first + zone) / every) * every - zone; time <= last; time += every) {
      const x = this.x(time);
      this.segment(x, top, x, this.height - bottom);
      if (at && Math.abs(x - this.x(at)) < 64) continue;
      // At midnight, the date says more than the clock. An hour is added, because
      // the clocks may have changed since the first step.
      const midnight = every >= 86400 || (every >= 3600 && clock(time) === '00:00');
      const text = midnight ? day(time + 3600) : clock(time, every < 60);
      c.fillText(text, Math.min(this.width - c.measureText(text).width / 2, x), this.height - 5);
    }
  }

  // bands stacks bands from the last to the first, and fades all but the one
  // that is stressed. A step in which no band has a value stays empty.
  bands(bands, total, stressed) {
    const { c } = this, { first, step } = this.history, spans = runs(total.length, i => !Number.isNaN(total[i]));
    let base = new Float64Array(total.length);
    for (const band of bands.toReversed()) {
      const upper = base.map((value, i) => value + (band.values[i] || 0));
      c.fillStyle = color(band.color);
      c.globalAlpha = stressed && stressed !== band ? 0.25 : 1;
      for (const [from, to] of spans) {
        if (from === to) {
          c.fillRect(this.x(first + from * step) - 1, this.y(upper[from]), 3, this.y(base[from]) - this.y(upper[from]));
          continue;
        }
        c.beginPath();
        for (let i = from; i <= to; i++) c.lineTo(this.x(first + i * step), this.y(upper[i]));
        for (let i = to; i >= from; i--) c.lineTo(this.x(first + i * step), this.y(base[i]));
        c.fill();
      }
      base = upper;
    }
    c.globalAlpha = 1;
  }

  // peaks draws a pale bar with a solid end from the stack up to each peak.
  peaks(peaks, total) {
    const { c } = this;
    const { first, step } = this.history;
    const width = Math.max(3, this.x(first + step) - this.x(first));
    for (const peak of peaks) {
      const x = this.x(first + peak.index * step) - width / 2;
      const y = this.y(peak.top);
      c.fillStyle = color(peak.color);
      c.globalAlpha = 0.45;
      c.fillRect(x, y, width, this.y(total[peak.index]) - y);
      c.globalAlpha = 1;
      c.fillRect(x, y, width, 2);
    }
  }

  // hatch covers the steps for which certain(i) is false with stripes.
  hatch(size, certain) {
    const { c } = this, { first, step } = this.history;
    c.save();
    c.beginPath();
    for (const [from, to] of runs(size, i => !certain(i))) {
      const x = this.x(first + (from - 0.5) * step);
      c.rect(x, top, this.x(first + (to + 0.5) * step) - x, this.height - top - bottom);
    }
    c.clip();
    c.strokeStyle = color('back');
    c.globalAlpha = 0.6;
    c.lineWidth = 1.5;
    for (let x = -this.height; x < this.width; x += 7) this.segment(x, this.height, x + this.height, 0);
    c.restore();
  }

  line({ values, color: name, isDotted, width = 1.6, certain = () => !isDotted, history = this.history }) {
    const { c } = this, { first, step } = history;
    const known = i => i >= 0 && i < values.length && !Number.isNaN(values[i]) && first + i * step >= this.history.first && first + i * step <= this.history.last;
    const point = i => [this.x(first + i * step), this.y(values[i])];
    c.strokeStyle = c.fillStyle = color(name);
    c.lineWidth = width;
    c.lineJoin = 'round';
    for (const dotted of [false, true]) {
      c.beginPath();
      for (const [from, to] of runs(values.length, i => known(i - 1) && known(i) && dotted !== Boolean(certain(i - 1) && certain(i)))) {
        c.moveTo(...point(from - 1));
        for (let i = from; i <= to; i++) c.lineTo(...point(i));
      }
      c.setLineDash(dotted ? [2, 3] : []);
      c.stroke();
    }
    c.setLineDash([]);
    c.lineWidth = 1;
    for (let i = 0; i < values.length; i++) {
      if (known(i) && !known(i - 1) && !known(i + 1)) c.fillRect(point(i)[0] - 1, point(i)[1] - 1, 2, 2);
    }
  }

  // levels draws horizontal lines. Each label interrupts its own line, and labels
  // of close lines stand side by side.
  levels(levels) {
    const { c } = this, shown = levels.filter(({ value }) => value <= this.ceiling).sort((a, b) => b.value - a.value);
    c.setLineDash([6, 4]);
    for (const { value, color: name = 'soft' } of shown) {
      c.strokeStyle = color(name);
      this.segment(left, this.y(value), this.width - right, this.y(value));
    }
    c.setLineDash([]);
    let above = { y: -Infinity };
    for (const { value, label, color: name = 'soft' } of shown) {
      const y = this.y(value), x = y - above.y < 15 ? above.end + 12 : left + 10;
      above = { y, end: this.label(label, x, y, name, 'back') };
    }
  }

  // label draws text on a plate that starts at x and is centred on y. It returns
  // where the plate ends.
  label(text, x, y, ink, plate) {
    const { c } = this, width = c.measureText(text).width + 8;
    x = Math.min(x, this.width - width);
    c.fillStyle = color(plate);
    c.beginPath();
    c.roundRect(x, y - 7, width, 15, 3);
    c.fill();
    c.fillStyle = color(ink);
    c.textAlign = 'left';
    c.fillText(text, x + 4, y + 4);
    return x + width;
  }

  // rule draws a vertical line at a time.
  rule(time, name, dash = []) {
    const { c } = this;
    c.strokeStyle = color(name);
    c.setLineDash(dash);
    this.segment(this.x(time), 0, this.x(time), this.height - bottom);
    c.setLineDash([]);
  }

  // pin draws a vertical line with its time on the axis.
  pin(time) {
    const text = clock(time, time % 60 !== 0);
    this.rule(time, 'link');
    this.label(text, this.x(time) - this.c.measureText(text).width / 2 - 4, this.height - 9, 'ink1', 'link');
  }

  select(from, to) {
    this.c.fillStyle = color('selection');
    this.c.fillRect(this.x(from), 0, this.x(to) - this.x(from), this.height - bottom);
  }

  // notice writes a text in the middle.
  notice(text) {
    const { c } = this;
    c.fillStyle = color('soft');
    c.textAlign = 'center';
    c.fillText(text, (this.width + left) / 2, this.height / 2);
  }

  segment(x1, y1, x2, y2) {
    const { c } = this;
    c.beginPath();
    c.moveTo(Math.round(x1) + 0.5, Math.round(y1) + 0.5);
    c.lineTo(Math.round(x2) + 0.5, Math.round(y2) + 0.5);
    c.stroke();
  }
}

// tickLabel uses an exponent if the digits do not fit in the margin.
function tickLabel(value, digits) {
  if (digits <= 4) return value.toFixed(digits);
  return value ? Number(value.toPrecision(3)).toExponential() : '0';
}

const share = value => Math.min(1, Math.max(0, value));

// runs returns [first, last] of each run of indexes below size that pass a test.
function runs(size, test) {
  const found = [];
  for (let i = 0; i < size; i++) {
    if (!test(i)) continue;
    if (found.at(-1)?.[1] === i - 1) found.at(-1)[1] = i;
    else found.push([i, i]);
  }
  return found;
}

// valueStep returns a spacing that gives about three grid lines below value: 1,
// 2 or 5 times a power of ten, or a power of two.
function valueStep(value, binary) {
  if (binary && value >= 4) return 2 ** Math.floor(Math.log2(value / 2));
  const power = 10 ** Math.floor(Math.log10(value / 2));
  return power * [5, 2, 1].find(factor => power * factor <= value / 2);
}

const timeSteps = [15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200];
const timeStep = (seconds, most) => timeSteps.find(step => seconds / step <= most) ?? 86400 * Math.ceil(seconds / most / 86400);
