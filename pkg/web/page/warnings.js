// @ts-check
// Warnings about the data of a view. Several of its parts may get the same warning, which then appears once.
import { h, sentence } from './dom.js';
import { plainWarning } from './promql.js';

/**
 * @param {string} text a warning of the server
 * @param {string} [lead] the words before it
 */
export function warning(text, lead = '') {
  const plain = plainWarning(text);
  return h('p', { class: 'warm', 'data-warning': plain.replace(/\.$/, '') }, sentence(lead + plain));
}

/**
 * Hides each warning that repeats an earlier one.
 * @param {HTMLElement} view
 * @returns {number} the warnings that remain visible
 */
export function foldWarnings(view) {
  const seen = new Set();
  for (const element of /** @type {NodeListOf<HTMLElement>} */ (view.querySelectorAll('[data-warning]'))) {
    if (element.parentElement?.closest('[hidden]')) continue;
    element.hidden = seen.has(element.dataset.warning);
    seen.add(element.dataset.warning);
  }
  return seen.size;
}
