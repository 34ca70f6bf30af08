// @ts-check
// The field of one expression in the view Query, with the controls that rewrite it.
import { Completer } from './complete.js';
import { h, replace } from './dom.js';
import { describe, queryFor } from './metricquery.js';
import { canSplit, groupingOf, labelsToSplit, matchersOf, split } from './querysplit.js';
import { selectorsOf } from './queryunit.js';

/** @typedef {import('./queryunit.js').Expr} Expr */

/** Limits the period that is searched for labels, in seconds, because nodes read all of it. */
const lookBack = 3600;

export class QueryField {
  failure = h('p', { role: 'alert', class: 'trouble', hidden: true });
  rewrites = h('div', { class: 'rewrites' });
  hasOffers = false;

  /**
   * @param {Page} page
   * @param {object} config
   * @param {string} config.query
   * @param {string} config.letter Names the expression.
   * @param {HTMLElement} config.button
   * @param {(how: {isSplit?: boolean}) => void} config.run
   */
  constructor(page, { query, letter, button, run }) {
    this.page = page;
    this.query = query;
    this.letter = letter;
    this.run = run;
    const id = letter === 'A' ? 'completions' : `completions-${letter}`;
    const list = h('ul', {
      id,
      class: 'popup completions',
      role: 'listbox',
      'aria-label': 'Completions',
      hidden: true,
    });
    const attributes = {
      rows: 1,
      placeholder: 'PromQL, or words: http latency',
      'aria-label': `PromQL query ${letter}`,
      'aria-describedby': 'query-keys',
      'aria-autocomplete': 'list',
      'aria-haspopup': 'listbox',
      'aria-controls': id,
      autocomplete: 'off',
      autocapitalize: 'none',
      spellcheck: 'false',
    };
    this.input = h('textarea', attributes, query);
    /** @param {import('./metricquery.js').Described} metric */
    const open = metric => this.rewrite(queryFor(metric).query);
    new Completer(page, this.input, list, open);
    this.input.addEventListener('keydown', event => {
      if (event.key !== 'Enter' || event.shiftKey || event.defaultPrevented || event.isComposing) return;
      event.preventDefault();
      run({});
    });
    // The offers are for the query that has run, and would discard an edit.
    this.input.addEventListener('input', () => {
      this.rewrites.inert = this.input.value.trim() !== query;
    });
    const row = h('div', { class: 'field' }, h('b', {}, letter), h('div', {}, this.input, list), button);
    this.element = h('div', { class: 'expression' }, row, this.failure, this.rewrites);
  }

  focus() {
    const { length } = this.input.value;
    this.input.focus();
    this.input.setSelectionRange(length, length);
  }

  /** @param {string} query */
  rewrite(query, isSplit = false) {
    this.input.value = query;
    this.run({ isSplit });
  }

  /** @param {string} message */
  showFailure(message) {
    this.failure.textContent = message
      .replace(/^invalid parameter "query": /, '')
      .replace(/^(\d+):(\d+): (parse error: )?/, 'Line $1, column $2: ');
    this.failure.hidden = !message;
  }

  /**
   * Offers the rewrites that suit the query.
   * @param {Expr} tree
   * @param {number} end the last time at which it has a value
   * @param {boolean} listsLabels whether to list the labels without a click
   */
  async offer(tree, end, listsLabels) {
    if (this.hasOffers) return;
    this.hasOffers = true;
    const choice = h('div', { class: 'choice' });
    const onclick = () => this.listLabels(choice, tree, end);
    if (canSplit(tree)) choice.append(h('button', { type: 'button', onclick }, 'Split by a label'));
    replace(this.rewrites, await this.betterQuery(tree), choice);
    if (!listsLabels) return;
    await onclick();
    /** @type {HTMLElement | null} */ (choice.querySelector('[aria-current]'))?.focus({ preventScroll: true });
  }

  /**
   * @param {Expr} tree
   * @returns {Promise<Child>} a button, if the query draws the raw values of a counter or a histogram
   */
  async betterQuery(tree) {
    const { type, name, matchers = [], offset } = tree;
    if (type !== 'vectorSelector' || !name || offset) return '';
    const family = name.replace(/_(bucket|sum|count)$/, '');
    /** @type {import('./metricquery.js').Metadata} */
    const metadata = {};
    for (const metric of new Set([name, family])) {
      // Without metadata, the name suggests the type.
      const response = await this.page.get('metadata', { metric }).catch(() => ({}));
      Object.assign(metadata, response.data);
    }
    const own = matchersOf({ type, matchers: matchers.filter(matcher => matcher.name !== '__name__') });
    const { query, about } = queryFor(describe(name, metadata), { matchers: own });
    const button = h('button', { type: 'button', onclick: () => this.rewrite(query) }, `Show the ${about}`);
    return about && h('div', { class: 'choice' }, h('span', {}, 'These are running totals.'), button);
  }

  /**
   * @param {HTMLElement} choice
   * @param {Expr} tree
   * @param {number} end
   */
  async listLabels(choice, tree, end) {
    const selectors = new Set(selectorsOf(tree).map(selector => `{${matchersOf(selector)}}`));
    try {
      /** @type {Prometheus<string[]>[]} */
      const responses = await Promise.all(
        [...selectors].map(selector => this.page.get('labels', { 'match[]': selector, start: end - lookBack, end })),
      );
      const lists = responses.map(({ data }) => data).filter(list => list.length);
      const shared = lists[0]?.filter(label => lists.every(list => list.includes(label))) ?? [];
      const labels = labelsToSplit(tree, shared);
      const current = groupingOf(tree)?.join();
      const buttons = ['', ...labels].map(label => {
        const onclick = () => this.rewrite(split(this.query, tree, label, shared), true);
        return h(
          'button',
          { type: 'button', 'aria-current': label === current && 'true', onclick },
          label || 'nothing',
        );
      });
      replace(choice, h('span', {}, 'Split by'), buttons);
    } catch (error) {
      replace(
        choice,
        h('p', { class: 'bad' }, `The query for labels failed: ${error instanceof Error ? error.message : error}`),
      );
    }
  }
}
