// The search field. It suggests names and opens the selected one.
import { h } from './dom.js';

// find(text) returns a promise of {suggestions, warning}. Each suggestion is
// {kind, name, href}.
export function addSearch(form, find) {
  const input = form.querySelector('input'), list = form.querySelector('ul');
  let found = [], warning = '', at = -1, searches = 0;
  let searched = ''; // the text that found belongs to

  const show = () => {
    list.replaceChildren(...found.map(({ kind, name, href }, i) => h('li', { id: `found-${i}`, role: 'option', 'aria-selected': String(i === at) },
      h('a', { href, tabindex: -1 }, name, h('small', {}, kind)))));
    const note = warning || (!found.length && input.value.trim() ? 'Nothing found' : '');
    if (note) list.append(h('li', { role: 'option', 'aria-disabled': 'true' }, note));
    list.hidden = !list.childElementCount;
    input.setAttribute('aria-expanded', String(!list.hidden));
    if (at < 0) input.removeAttribute('aria-activedescendant');
    else input.setAttribute('aria-activedescendant', `found-${at}`);
    list.children[at]?.scrollIntoView({ block: 'nearest' });
  };
  const close = () => {
    list.hidden = true;
    input.setAttribute('aria-expanded', 'false');
  };
  const look = async () => {
    const text = input.value.trim(), mine = ++searches;
    const result = text ? await find(text) : { suggestions: [] };
    if (mine !== searches) return false; // a newer search has started
    searched = text;
    ({ suggestions: found, warning } = result);
    at = found.length ? 0 : -1;
    show();
    return true;
  };

  let timer;
  input.addEventListener('input', () => {
    clearTimeout(timer);
    timer = setTimeout(look, 120);
  });
  input.addEventListener('keydown', event => {
    if (event.key === 'Escape') {
      close();
      input.blur();
    } else if ((event.key === 'ArrowDown' || event.key === 'ArrowUp') && found.length) {
      event.preventDefault();
      at = (at + (event.key === 'ArrowDown' ? 1 : found.length - 1)) % found.length;
      show();
    }
  });
  form.addEventListener('submit', async event => {
    event.preventDefault();
    clearTimeout(timer);
    if (input.value.trim() !== searched && !await look()) return;
    if (found[at]) go(found[at].href);
  });
  const go = href => {
    input.value = searched = '';
    close();
    input.blur();
    location.hash = href;
  };
  list.addEventListener('pointerdown', event => event.preventDefault()); // the field stays focused
  list.addEventListener('click', event => {
    const link = event.target.closest('a');
    if (!link) return;
    event.preventDefault();
    go(link.getAttribute('href'));
  });
  input.addEventListener('blur', close);
  return { focus: () => input.focus() };
}
