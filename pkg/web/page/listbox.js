// A list of suggestions below a text field.
import { h } from './dom.js';

// A Listbox lets the user select a suggestion with the arrow keys or the
// pointer, while the field keeps the focus. A suggestion is {name, about}.
// choose(suggestion) is called for a click.
export class Listbox {
  suggestions = [];
  at = -1;

  constructor(field, list, choose) {
    Object.assign(this, { field, list, choose });
    list.addEventListener('pointerdown', event => event.preventDefault());
    field.addEventListener('keydown', event => {
      const { length } = this.suggestions, down = event.key === 'ArrowDown';
      if (!length || !(down || event.key === 'ArrowUp')) return;
      event.preventDefault();
      this.select(down ? (this.at + 1) % length : (Math.max(0, this.at) + length - 1) % length);
    });
  }

  get selected() { return this.suggestions[this.at]; }

  // show replaces the list and selects the index at. notes are lines of text at
  // its end.
  show(suggestions, notes = [], at = -1) {
    const { field, list } = this;
    this.suggestions = suggestions;
    list.replaceChildren(
      ...suggestions.map((suggestion, i) => h('li', { id: `${list.id}-${i}`, role: 'option', onclick: () => this.choose(suggestion) },
        h('span', {}, suggestion.name), h('small', {}, suggestion.about))),
      ...notes.map(note => h('li', { role: 'option', 'aria-disabled': 'true' }, note)));
    list.hidden = !list.childElementCount;
    if (field.hasAttribute('aria-expanded')) field.setAttribute('aria-expanded', String(!list.hidden));
    this.select(suggestions.length ? at : -1);
  }

  close() { this.show([]); }

  select(at) {
    const { field, list } = this;
    this.at = at;
    this.suggestions.forEach((_, i) => list.children[i].setAttribute('aria-selected', String(i === at)));
    if (at < 0) field.removeAttribute('aria-activedescendant');
    else field.setAttribute('aria-activedescendant', list.children[at].id);
    list.children[at]?.scrollIntoView({ block: 'nearest' });
  }
}

// pause resolves after some milliseconds, or rejects then if signal is aborted.
export async function pause(milliseconds, signal) {
  await new Promise(resolve => setTimeout(resolve, milliseconds));
  signal.throwIfAborted();
}
