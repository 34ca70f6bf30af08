// A heat map of all nodes. It uses a canvas, because 5000 elements would take a
// second to lay out.
import { color, context, h } from './dom.js';

const shades = 7; // heat0 to heat6 in the style sheet
const headingHeight = 26; // pixels

// A NodeMap has a cell for each node. It calls open with the name of the
// selected node.
export class NodeMap {
  constructor(page, open) {
    page.canvases.add(this);
    this.cells = [];
    this.places = []; // the corner of each cell
    this.at = -1; // index of the highlighted cell
    this.canvas = h('canvas', { tabindex: 0, role: 'img', 'aria-label': 'Nodes', 'aria-describedby': 'pointed',
      onpointermove: event => this.point(this.under(event)),
      onpointerleave: () => this.point(-1),
      onclick: event => this.choose(this.under(event), open),
      onkeydown: event => this.move(event, open) });
    this.text = h('p', { id: 'pointed', class: 'soft', 'aria-live': 'polite' });
    this.element = h('div', { class: 'map' }, this.canvas, this.text);
    new ResizeObserver(() => this.draw()).observe(this.element);
  }

  // show draws groups of {heading, cells}, whose heading may be empty.
  // Cells are {name, share, value, state, about}. share is from 0 to
  // 1, or NaN if unknown. state is 'missing', 'old', 'hot' or undefined. name is
  // empty if it is unknown.
  show(groups, label) {
    const cells = groups.flatMap(group => group.cells);
    this.groups = groups;
    const pointed = this.cells[this.at]?.name;
    this.cells = cells;
    this.at = pointed === undefined ? -1 : cells.findIndex(cell => cell.name === pointed);
    this.canvas.setAttribute('aria-label', label);
    this.draw();
  }

  layOut() {
    const width = this.element.clientWidth, n = this.cells.length;
    this.named = n <= 60;
    if (this.named) {
      this.cellWidth = Math.floor(width / Math.max(3, Math.min(n, Math.floor(width / 110))));
      if (n < 8) this.cellWidth = Math.min(this.cellWidth, 160);
      this.cellHeight = 44;
    } else {
      // The map is about 200 pixels high on a wide screen, unless the cells
      // would be too small to click. On a phone it is not much higher than the
      // screen.
      this.cellWidth = this.cellHeight = Math.max(width < 600 ? 6 : 9, Math.min(26, Math.floor(Math.sqrt(width * 230 / n))));
    }
    this.across = Math.max(1, Math.floor(width / this.cellWidth));
    this.width = this.across * this.cellWidth;
    this.placeGroups();
    this.canvas.style.width = `${this.width}px`;
    this.canvas.style.height = `${this.height}px`;
  }

  placeGroups() {
    this.height = 0;
    this.places = [];
    this.headings = [];
    for (const { heading, cells } of this.groups) {
      if (heading) {
        this.height += headingHeight;
        this.headings.push({ heading, y: this.height - 6 });
      }
      for (const i of cells.keys()) {
        this.places.push({ x: i % this.across * this.cellWidth, y: this.height + Math.floor(i / this.across) * this.cellHeight });
      }
      this.height += Math.ceil(cells.length / this.across) * this.cellHeight;
    }
  }

  draw() {
    if (!this.element.clientWidth || !this.cells.length) return;
    this.layOut();
    const c = context(this.canvas, this.width, this.height);
    const colors = Object.fromEntries(['text', 'soft', 'back', 'fill', 'bad', 'warm', 'ink0', 'ink1'].map(name => [name, color(name)]));
    const heat = Array.from({ length: shades }, (_, i) => color(`heat${i}`));
    this.cells.forEach((cell, i) => this.drawCell(c, cell, i, colors, heat));
    c.fillStyle = colors.text;
    c.font = '600 12px system-ui, sans-serif';
    for (const { heading, y } of this.headings) c.fillText(ending(c, heading, this.width), 0, y);
  }

  drawCell(c, { name, share, value, state }, i, colors, heat) {
    const gap = this.cellWidth > 14 ? 2 : 1;
    const { x, y } = this.places[i];
    const width = this.cellWidth - gap, height = this.cellHeight - gap;
    const shade = Number.isNaN(share) ? -1 : Math.min(shades - 1, Math.floor(share * shades));
    c.fillStyle = state === 'missing' ? colors.back : heat[shade] ?? colors.fill;
    c.fillRect(x, y, width, height);
    if (state || i === this.at) {
      c.strokeStyle = i === this.at ? colors.text : { hot: colors.warm, missing: colors.bad }[state] ?? colors.soft;
      c.lineWidth = gap === 1 ? 1.5 : 2;
      c.strokeRect(x + 1, y + 1, width - 2, height - 2);
    }
    if (this.named) {
      c.fillStyle = state === 'missing' ? colors.bad : shade < 0 ? colors.text : shade < 4 ? colors.ink0 : colors.ink1;
      c.font = '12px system-ui, sans-serif';
      c.fillText(ending(c, name, width - 12), x + 6, y + 17);
      c.font = '600 12px system-ui, sans-serif';
      c.fillText(state === 'missing' ? 'missing' : value, x + 6, y + 33);
    } else if (state === 'missing') { // a cross, for colour-blind users
      c.beginPath();
      c.moveTo(x + 1, y + 1);
      c.lineTo(x + width - 1, y + height - 1);
      c.moveTo(x + width - 1, y + 1);
      c.lineTo(x + 1, y + height - 1);
      c.stroke();
    }
  }

  under(event) {
    const box = this.canvas.getBoundingClientRect();
    const left = event.clientX - box.left;
    const top = event.clientY - box.top;
    return this.places.findIndex(({ x, y }) => left >= x && left < x + this.cellWidth && top >= y && top < y + this.cellHeight);
  }

  // inNextRow returns the nearest cell in the row below (1) or above (-1) the highlighted one.
  inNextRow(direction) {
    const from = this.places[this.at];
    if (!from) return 0;
    const row = direction > 0 ? this.places.find(({ y }) => y > from.y) : this.places.findLast(({ y }) => y < from.y);
    return row ? this.places.findLastIndex(({ x, y }) => y === row.y && x <= from.x) : this.at;
  }

  point(i) {
    if (i === this.at) return;
    this.at = i;
    this.text.textContent = this.cells[i]?.about() ?? '';
    this.canvas.style.cursor = this.cells[i]?.name ? 'pointer' : '';
    this.draw();
  }

  choose(i, open) {
    if (this.cells[i]?.name) open(this.cells[i].name);
    else this.point(i);
  }

  move(event, open) {
    const last = this.cells.length - 1;
    const to = { ArrowLeft: this.at - 1, ArrowRight: this.at + 1, ArrowUp: this.inNextRow(-1), ArrowDown: this.inNextRow(1), Home: 0, End: last }[event.key];
    if (event.key === 'Enter') this.choose(this.at, open);
    if (to === undefined) return;
    event.preventDefault();
    this.point(Math.max(0, Math.min(last, to)));
  }
}

// ending returns the longest suffix of a name that fits. Node names differ at
// the end.
function ending(c, name, width) {
  if (c.measureText(name).width <= width) return name;
  let from = 1;
  while (from < name.length - 3 && c.measureText('…' + name.slice(from)).width > width) from++;
  return '…' + name.slice(from);
}
