// Debug pages: their problems first, then the rest of their JSON with readable
// labels.
import { node } from '../api.js';
import { outcome } from '../coverage.js';
import { h } from '../dom.js';
import { Table } from '../table.js';
import { bytes, count, duration, moment, withUnit } from '../units.js';
import { labels } from '../labels.js';

const longest = 64 << 10; // limit for raw text, in characters

// problemList renders a list of problems.
export const problemList = problems => problems.length ? h('ul', { class: 'problems' }, problems.map(problem => h('li', {}, problem))) : '';

export class DebugView {
  // names is the page's path. For an agent's page, it begins with "nodes" and
  // the node's name.
  constructor(page, names) {
    const own = names[0] === 'nodes' ? names.slice(0, 2) : [];
    Object.assign(this, { page, own, name: names.slice(own.length).join('/') });
    this.still = true; // no automatic refresh, which would disturb reading
    this.labels = labels[this.name] ?? {};
    this.element = h('div', {}, h('h1', {}, 'Debug pages'));
  }

  async update() {
    const { page, name, own } = this, path = [...own, ''].map(encodeURIComponent).join('/');
    const [overview, data] = await Promise.all([page.getDebug(path), name ? page.getDebug(path + name) : undefined]);
    const { problems, pages, ...rest } = data ?? overview;
    page.showProblems(problems ?? []);
    const title = overview.pages.find(other => other.path.endsWith(`/${name}`))?.title;
    this.element.replaceChildren(
      h('h1', {}, name ? title ?? name : 'Is anything wrong?', h('small', {}, own.length ? `agent of ${own[1]}` : node ? 'this agent' : 'this aggregator')),
      h('nav', { class: 'tabs', 'aria-label': 'Debug pages' }, this.tab('', 'overview', 0),
        overview.pages.map(other => other.path.replace('/debug/', '')).map(other => this.tab(other, other, (overview.problems ?? []).filter(problem => problem.startsWith(`${other}: `)).length))),
      problemList(problems ?? []),
      ...(name ? this.object('', Array.isArray(data) ? { [name]: data } : rest) : [this.contents(overview.pages)]),
      h('p', { class: 'soft' }, h('button', { type: 'button', onclick: page.again }, 'Refresh'), ' ', h('a', { href: `debug/${path}${name}?format=json` }, 'View as JSON')));
  }

  href(other) {
    // Go's profiler has pages of its own.
    return other.endsWith('/') ? `debug/${[...this.own, ''].map(encodeURIComponent).join('/')}${other}` : this.page.link('debug', ...this.own, ...other.split('/').filter(Boolean));
  }

  tab(other, text, wrong) {
    return h('a', { href: this.href(other), 'aria-current': other === this.name ? 'page' : null }, text, wrong ? h('b', {}, ` (${wrong})`) : '');
  }

  contents(pages) {
    return h('dl', {}, pages.map(({ path, title }) => path.replace('/debug/', '')).map((other, i) => [h('dt', {}, h('a', { href: this.href(other) }, other)), h('dd', {}, pages[i].title)]));
  }

  // label returns the label of a key. The unit is shown with the value instead.
  label(key) {
    const bare = key.replace(/(?<=.)(Ms|Seconds|Bytes)$/, '');
    return this.labels[bare] ?? (key.startsWith('-') ? key : outcome(bare).replace(/[A-Z]/g, letter => ` ${letter.toLowerCase()}`));
  }

  // object renders an object's short values, followed by the others under their
  // own headings.
  object(title, value) {
    const members = Object.entries(value).filter(([, member]) => member !== null);
    // Several flat objects form a table.
    if (members.length > 1 && members.every(([, member]) => isObject(member) && isFlat(member))) return [this.table('', title, members.map(([key, member]) => ({ name: key, ...member })))];
    const isShort = ([key, member]) => key !== 'body' && (typeof member !== 'object' || isObject(member) && isPhrase(member));
    const facts = members.filter(isShort).map(([key, member]) => [h('dt', {}, this.label(key)), h('dd', {}, this.cell(key, member))]);
    return [facts.length ? h('section', {}, title ? h('h2', {}, title) : '', h('dl', { class: 'facts' }, facts)) : '',
      ...members.filter(member => !isShort(member)).flatMap(([key, member]) => key === 'body' ? raw(member) : Array.isArray(member) ? this.list(key, member) : this.object(this.label(key), member))];
  }

  list(key, members) {
    const title = this.label(key);
    if (members.some(member => typeof member === 'object')) return this.table(key, title, members);
    return h('section', {}, h('h2', {}, title), members.length ? h('ul', {}, members.slice(0, 200).map(member => h('li', {}, text(key, member)))) : h('p', { class: 'soft' }, 'None'));
  }

  table(key, title, rows) {
    const keys = [...new Set(rows.flatMap(Object.keys))];
    const columns = keys.map(key => ({
      key, title: this.label(key), number: rows.every(row => typeof (row[key] ?? 0) === 'number') && !moments.test(key),
      class: rows.some(row => String(row[key]).length > 40 && typeof row[key] === 'string') ? 'long' : 'short',
      value: row => row[key], cell: row => this.cell(key, row[key]),
    }));
    const table = new Table({ option: null, title, columns, sort: key === 'blocks' ? 'start' : undefined, some: 20 }); // the JSON lists the ring's oldest blocks first
    table.show(rows);
    return table.element;
  }

  cell(key, value) {
    if (value === undefined || value === null) return '';
    if (Array.isArray(value)) return value.length.toLocaleString('en');
    if (isObject(value)) return Object.entries(value).filter(([, single]) => typeof single !== 'object').flatMap(([key, single], i) => [i ? ', ' : '', this.cell(key, single)]);
    return key === 'node' && !node ? h('a', { href: this.page.link('node', value) }, value) : text(key, value);
  }
}

const isObject = value => typeof value === 'object' && value !== null && !Array.isArray(value);
const isFlat = value => Object.values(value).every(single => typeof single !== 'object');
// isPhrase reports whether an object is readable without its keys, as {node:
// 'node-1', slot: '2026-…'} is.
const isPhrase = value => Object.values(value).length <= 3 && Object.values(value).every(single => typeof single === 'string');

// moments matches the keys whose values are Unix seconds.
const moments = /^(slot|oldest|newest|start|first|last|from|to)$/;

// text formats a single value in the unit that its key names.
function text(key, value) {
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (key === 'outcome') return outcome(value);
  if (String(value).startsWith('/debug/')) return h('a', { href: `#${value}` }, value);
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(value) ? time(Date.parse(value) / 1000) : value || 'none';
  if (moments.test(key)) return value ? time(value) : 'none';
  if (/(bytes|disk|budget)$/i.test(key)) return withUnit(bytes, value);
  if (key.endsWith('Ms')) return value < 1000 ? `${Number(value.toFixed(1))} ms` : duration(value / 1000);
  if (key.endsWith('Seconds') || key === 'resolution') return duration(value);
  return value.toLocaleString('en');
}

const time = seconds => h('time', { datetime: new Date(seconds * 1000).toISOString() }, moment(seconds, true));

// raw renders the kubelet's response.
function raw(value) {
  const whole = typeof value === 'string' ? value : JSON.stringify(value, null, 2);
  return h('section', {}, h('h2', {}, 'Raw response'), whole.length > longest ? h('p', { class: 'soft' }, `The first ${count(longest, 'character')} of ${whole.length.toLocaleString('en')}`) : '',
    h('pre', { tabindex: 0 }, whole.slice(0, longest) || 'Empty'));
}
