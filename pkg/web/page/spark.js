// Sparklines for table cells.
import { highest } from './history.js';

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
