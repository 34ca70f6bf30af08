// @ts-check
// The choice of a label that forms groups. It is kept in the URL.
import { h } from '../dom.js';

/** The option that the user has just changed. Its choice in the next view gets the keyboard focus. */
let lastChanged = '';

export class LabelChoice {
  /** The labels of the options, so that a refresh does not close an open list. */
  offered = '';

  /**
   * @param {Page} page
   * @param {string} option its name in the URL
   * @param {string} title
   * @param {string} none the text for no label
   */
  constructor(page, option, title, none) {
    this.chosen = page.state.options[option] ?? '';
    this.none = none;
    const onchange = () => {
      lastChanged = option;
      page.option(option, this.select.value || undefined);
    };
    this.select = h('select', { id: option, onchange });
    this.element = h('div', { class: 'tools' }, h('label', {}, `${title} `, this.select));
  }

  /** @param {string[]} labels */
  offer(labels) {
    const all = [...new Set(['', ...labels, this.chosen])];
    if (JSON.stringify(all) === this.offered) return;
    this.offered = JSON.stringify(all);
    this.select.replaceChildren(
      ...all.map(value => h('option', { value, selected: value === this.chosen }, value || this.none)),
    );
    if (lastChanged !== this.select.id) return;
    lastChanged = '';
    this.select.focus();
  }
}
