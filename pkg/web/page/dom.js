// DOM helpers. Names and errors are untrusted, so they are inserted as text,
// never as markup.

// h creates an element. Attributes whose names start with "on" become event
// listeners. Attributes and children that are undefined, null or false are
// skipped.
export function h(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...children.flat(Infinity).filter(child => child !== undefined && child !== null && child !== false));
  return element;
}

// color resolves a CSS custom property for the current theme, which a canvas
// cannot do.
export function color(name) {
  const probe = document.getElementById('theme');
  probe.style.outlineColor = `var(--${name})`;
  const value = getComputedStyle(probe).outlineColor;
  probe.style.outlineColor = '';
  return value;
}

// context returns a canvas's context, cleared, in CSS pixels.
export function context(canvas, width, height) {
  const ratio = devicePixelRatio;
  canvas.width = Math.round(width * ratio);
  canvas.height = Math.round(height * ratio);
  const c = canvas.getContext('2d');
  c.scale(ratio, ratio);
  return c;
}

// replace replaces an element's children. It keeps the keyboard focus on the
// child with the same data-key, or else on the link with the same text.
export function replace(element, ...children) {
  const identity = child => child.dataset.key ?? child.textContent;
  const focused = element.contains(document.activeElement) ? identity(document.activeElement) : null;
  element.replaceChildren(...h('div', {}, children).childNodes);
  if (focused) [...element.querySelectorAll('a, button, summary')].find(child => identity(child) === focused)?.focus({ preventScroll: true });
}
