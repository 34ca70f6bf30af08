// @ts-check
// DOM helpers. Names and errors are untrusted, so they are inserted as text, never as markup.

/** @typedef {string | number | boolean | null | undefined | ((event: Event) => void)} Attribute */

/**
 * @param {Child} child
 * @returns {(Node | string)[]} the nodes and texts of a child, without those that are undefined, null or false
 */
function flatten(child) {
  if (Array.isArray(child)) return child.flatMap(flatten);
  if (child === undefined || child === null || child === false) return [];
  return [typeof child === 'number' ? String(child) : child];
}

/**
 * Creates an element. Attributes that are functions become event listeners. Attributes and children that are undefined,
 * null or false are skipped.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, Attribute>} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === null || value === false) continue;
    if (typeof value === 'function') element.addEventListener(name.slice('on'.length), value);
    else element.setAttribute(name, value === true ? '' : String(value));
  }
  element.append(...flatten(children));
  return element;
}

/**
 * @param {string} name a CSS custom property
 * @returns {string} its colour in the current theme, which a canvas cannot resolve
 */
export function color(name) {
  const probe = /** @type {HTMLElement} */ (document.getElementById('theme'));
  probe.style.outlineColor = `var(--${name})`;
  const value = getComputedStyle(probe).outlineColor;
  probe.style.outlineColor = '';
  return value;
}

/**
 * @param {HTMLCanvasElement} canvas
 * @param {number} width
 * @param {number} height
 * @returns {CanvasRenderingContext2D} the canvas's context, cleared, in CSS pixels
 */
export function context(canvas, width, height) {
  const ratio = devicePixelRatio;
  canvas.width = Math.round(width * ratio);
  canvas.height = Math.round(height * ratio);
  const c = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  c.scale(ratio, ratio);
  return c;
}

/**
 * Replaces an element's children. The keyboard focus moves to the new control with the same data-key, address or text.
 * If a button is gone, as after "Show more", it moves to the control in its place.
 * @param {HTMLElement} element
 * @param {...Child} children
 */
export function replace(element, ...children) {
  /** @param {Element} child */
  const identity = child => child.getAttribute('data-key') ?? `${child.getAttribute('href')} ${child.textContent}`;
  const controls = () => /** @type {HTMLElement[]} */ ([...element.querySelectorAll('a, button, summary, input')]);
  const active = document.activeElement;
  const place = active instanceof HTMLElement && element.contains(active) ? controls().indexOf(active) : -1;
  element.replaceChildren(...flatten(children));
  if (!active || place < 0) return;
  const same = controls().find(control => identity(control) === identity(active));
  const successor = active instanceof HTMLButtonElement ? controls()[place] : undefined;
  (same ?? successor)?.focus({ preventScroll: true });
}

/**
 * @param {string} text
 * @returns {string} the text with a full stop, and a capital letter unless it starts with a literal, such as a URL
 */
export function sentence(text) {
  const startsWithWord = /^[a-z']+[,;.]?(\s|$)/.test(text);
  const capitalized = startsWithWord ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return capitalized.replace(/\.?$/, '.');
}
