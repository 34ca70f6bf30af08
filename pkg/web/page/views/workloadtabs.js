// @ts-check
// The heading that the two lists of workloads share.
import { h } from '../dom.js';
import { adviceRange } from '../retention.js';
import { write } from '../state.js';

/**
 * @param {...string} namespace one, or none for all
 * @returns {string} the URL of the right-sizing, with the range for recommendations
 */
export const workloadsLink = (...namespace) => write({ path: ['workloads', ...namespace], time: adviceRange() });

/**
 * @param {Page} page
 * @param {string} [namespace]
 * @returns {Child}
 */
export function workloadTabs(page, namespace) {
  const within = namespace ? [namespace] : [];
  const [kind] = page.state.path;
  const tabs = [
    { name: 'Health', href: page.link('health', ...within), isCurrent: kind === 'health' },
    { name: 'Right-sizing', href: workloadsLink(...within), isCurrent: kind === 'workloads' },
  ];
  const links = tabs.map(({ name, href, isCurrent }) => h('a', { href, 'aria-current': isCurrent && 'page' }, name));
  const where = namespace && h('small', {}, 'in ', h('a', { href: page.link('ns', namespace) }, namespace));
  return h(
    'div',
    { class: 'tools' },
    h('h1', {}, 'Workloads', where),
    h('nav', { class: 'choice', 'aria-label': 'Lists of workloads' }, links),
  );
}
