// The events of the cluster, with filters by type and namespace.
import { APIError } from '../api.js';
import { h } from '../dom.js';
import { types } from '../events.js';
import { Timeline } from '../timeline.js';

export class EventsView {
  constructor(page) {
    const { type, namespace } = page.state.options;
    Object.assign(this, { page, namespace });
    this.timeline = new Timeline(page, { namespace, types: type ? type.split(',') : undefined, some: 100 });
    const select = name => h('select', { id: `filter-${name}`, onchange: ({ target }) => choose(page, name, target) });
    this.filters = { type: select('type'), namespace: select('namespace') };
    fill(this.filters.type, 'All types', Object.entries(types).map(([name, { label }]) => [name, label]), type);
    fill(this.filters.namespace, 'All namespaces', [], namespace);
    this.element = h('div', {}, h('h1', {}, 'Events'),
      h('div', { class: 'tools' }, h('label', {}, 'Type ', this.filters.type), h('label', {}, 'Namespace ', this.filters.namespace)), this.timeline.element);
  }

  async update(report) {
    const { timeline } = this;
    await timeline.update(report);
    if (timeline.unavailable) throw new APIError(timeline.unavailable, 404);
    if (this.listed) return;
    this.listed = true;
    // The list only fills the filter, so the view works without it.
    const { namespaces } = await this.page.get('namespace', { latest: true }).catch(() => ({ namespaces: [] }));
    const names = new Set([...namespaces.map(({ name }) => name), ...timeline.feed.events.map(({ namespace }) => namespace)].filter(Boolean));
    fill(this.filters.namespace, 'All namespaces', [...names].sort().map(name => [name, name]), this.namespace);
  }
}

// choose applies a filter. That renders a new view, whose filter must get the
// keyboard focus.
function choose(page, name, { id, value }) {
  addEventListener('hashchange', () => document.getElementById(id)?.focus(), { once: true });
  page.option(name, value || undefined);
}

// fill sets the options of a filter from pairs of a value and a label.
function fill(select, all, choices, chosen = '') {
  const other = chosen && !choices.some(([value]) => value === chosen) ? [[chosen, chosen]] : [];
  select.replaceChildren(...[['', all], ...choices, ...other].map(([value, label]) => h('option', { value, selected: value === chosen }, label)));
}
