// The header: breadcrumbs, the links to the main views, and the time range.
import { debug, node, now, scrapes, states } from './api.js';
import { isLarge } from './clustersize.js';
import { h } from './dom.js';
import { adviceRange, offeredRanges } from './retention.js';
import { here, write } from './state.js';
import { TimeError, parseTime, writeTime } from './timetext.js';
import { utcOffset, zone } from './zone.js';

const $ = id => document.getElementById(id);
const field = $('when').querySelector('input');

// views are the main views that this server can serve. kinds are the first
// segments of their paths. time() replaces the current time range in a view's link.
const views = [
  { name: node ? 'Node' : 'Cluster', kinds: [], served: true },
  { name: 'Alerts', kinds: ['alerts'], served: !node },
  { name: 'Workloads', kinds: ['health', 'workloads', 'workload'], served: states },
  { name: 'Capacity', kinds: ['capacity'], served: states, time: () => (isLarge ? { range: '1h', seconds: 3600 } : adviceRange()) },
  { name: 'Events', kinds: ['events'], served: states },
  { name: 'Targets', kinds: ['targets'], served: scrapes },
  { name: 'Query', kinds: ['query'], served: !node },
  { name: 'Debug', kinds: ['debug'], served: debug, id: 'debug' },
].filter(view => view.served);

// trail returns the breadcrumbs of a view as {path, name}, without the root.
export function trail(path) {
  const [kind, ...names] = path, pages = 'Debug pages';
  if (kind === 'pod' || kind === 'workload') return [{ path: ['ns', names[0]], name: names[0] }, { path, name: names.at(-1) }];
  if (kind === 'alerts') return [...names.map(name => ({ path: ['ns', name], name })), { path, name: 'Alerts' }];
  if (kind !== 'debug') {
    const view = views.find(({ kinds }) => kinds.includes(kind)), name = names[0] ?? (view ? '' : node);
    return [view && { path: [kind], name: view.name }, name && { path, name }].filter(Boolean);
  }
  const above = names[0] === 'nodes' ? [{ path: ['node', names[1]], name: names[1] }, { path: path.slice(0, 3), name: pages }] : [{ path: ['debug'], name: pages }];
  const rest = names.slice(names[0] === 'nodes' ? 2 : 0).join('/');
  return rest ? [...above, { path, name: rest }] : above;
}

// showHeader renders the header for the current URL.
export function showHeader() {
  const state = here(), { time, path: [kind] } = state, way = trail(state.path), last = way.at(-1)?.name;
  $('trail').replaceChildren(h('a', { href: write({ path: [], time }), class: 'brand' }, 'Rollcall'),
    ...way.map(({ path, name }, i) => i < way.length - 1 ? h('a', { href: write({ path, time }) }, name) : h('span', { 'aria-current': 'page' }, name)));
  document.title = last ? `${last} – Rollcall` : 'Rollcall';
  showViews();
  $('ranges').hidden = $('when').hidden = ['debug', 'targets', 'health'].includes(kind);
  $('ranges').replaceChildren(...offeredRanges().map(({ range, seconds }, i) =>
    h('a', { href: write({ ...state, time: { range, seconds } }), 'aria-current': time.range === range ? 'true' : null, title: `Key ${i + 1}` }, range)));
  const ahead = `UTC${utcOffset(time.end ?? now()).replace('+00:00', '')}`;
  $('zone').replaceChildren(zone() === ahead ? '' : h('span', { class: 'minor' }, `${zone().replaceAll('_', ' ')}, `), ahead);
  showField(time);
}

// showViews renders the links to the main views.
export function showViews() {
  const { time, path: [kind] } = here();
  const current = views.find(({ kinds }) => kinds.includes(kind)) ?? views[0];
  $('views').replaceChildren(...views.map(view =>
    h('a', { id: view.id, href: write({ path: view.kinds.slice(0, 1), time: view.time?.() ?? time }), 'aria-current': view === current ? 'true' : null }, view.name)));
}

function showField(time) {
  field.value = offeredRanges().some(({ range }) => range === time.range) ? '' : writeTime(time);
  field.classList.toggle('chosen', Boolean(field.value));
  showTimeError('');
}

// showTimeError shows a message below the time field, or removes it.
export function showTimeError(message) {
  $('when-error').textContent = message;
  field.setAttribute('aria-invalid', String(Boolean(message)));
}

export const focusTime = () => { field.focus(); field.select(); };

$('when').addEventListener('submit', event => {
  event.preventDefault();
  try {
    const state = here(), live = /^\s*(now)?\s*$/i.test(field.value);
    location.hash = write({ ...state, time: parseTime(live ? state.time.range ?? '1h' : field.value, now()) });
    showField(here().time); // the URL may not have changed
    field.blur();
  } catch (error) {
    if (!(error instanceof TimeError)) throw error;
    showTimeError(error.message);
  }
});
field.addEventListener('input', () => showTimeError(''));
field.addEventListener('keydown', event => {
  if (event.key !== 'Escape') return;
  showField(here().time);
  field.blur();
});
