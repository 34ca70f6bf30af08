// The search field. It suggests the objects that exist now, and then adds those
// of the selected period.
import { APIError, get, node as agent, now, period, states } from './api.js';
import { allAnswered, merge, unsearched, unkept } from './coverage.js';
import { Listbox, pause } from './listbox.js';
import { literal } from './promql.js';
import { theLast, wholeRange } from './retention.js';
import { readingsOf } from './searchtext.js';
import { here, write } from './state.js';
import { moment } from './units.js';

// Current values are in the aggregator's memory, but a search of the period
// queries every node. It therefore waits for a longer pause in typing, in
// milliseconds.
const currentAfter = 120, periodAfter = 400;

// shown is the number of suggestions of one kind. Gone objects count as a kind
// of their own, so that current ones do not displace them.
const shown = 6;

// fetched is the number of the period's pods among which gone pods and
// workloads are found.
const fetched = 200;

// backOff is more than the longest wait of a container in a crash loop, in seconds.
const backOff = 360;

const groups = ['node', 'ns', 'workload', 'pod', 'claim'];

const aNode = name => ({ path: ['node', name], name, about: 'node' });
const aNamespace = name => ({ path: ['ns', name], name, about: 'namespace' });
const aPod = ({ namespace, name }) => ({ path: ['pod', namespace, name], name: `${namespace}/${name}`, about: 'pod' });
const aWorkload = ({ namespace, workload: { kind, name } }) => ({ path: ['workload', namespace, kind, name], name: `${namespace}/${name}`, about: kind });
// A claim has no view of its own. That of its namespace lists it.
const aClaim = ({ namespace, persistentvolumeclaim: name }) =>
  ({ path: ['ns', namespace], name: `${namespace}/${name}`, about: 'claim', group: 'claim', kind: 'persistentvolumeclaim' });
const key = ({ path, name }) => `${path.join('/')} ${name}`;
const groupOf = ({ path, group = path[0] }) => group;

// wider is suggested if a shorter period has no match.
const wider = {
  path: [],
  get name() { return `Search ${theLast(this.time)}`; },
  get time() { return wholeRange(); },
};

// A Search collects the matches of one reading of a text; see searchtext.js.
class Search {
  matches = new Map();
  coverages = [];
  failures = new Set();

  constructor({ text, kinds }, signal) {
    Object.assign(this, { text, kinds, signal });
  }

  wants(kind) { return this.kinds?.includes(kind.toLowerCase()) ?? true; }

  // get returns {} if the query fails. That the user may not see a kind of
  // object is not a failure.
  async get(path, parameters, what) {
    try {
      const response = await get(path, parameters, this.signal);
      if (response.coverage) this.coverages.push(response.coverage);
      return response;
    } catch (error) {
      if (!(error instanceof APIError)) throw error;
      if (error.status !== 403) this.failures.add(`${what}: ${error.message}`);
      return {};
    }
  }

  // add keeps the first match of each object, so one that exists now is not gone.
  add(match, item = {}) {
    if (!this.wants(match.kind ?? match.about)) return;
    if (!match.name.toLowerCase().includes(this.text) || this.matches.has(key(match))) return;
    this.matches.set(key(match), item.gone ? { ...match, gone: true, about: `${match.about}, ${this.fate(item)}${item.last ? ` since ${moment(item.last)}` : ''}` } : match);
  }

  // fate describes an item without a sample at the end of the period.
  fate({ node, restarts, last }) {
    if (this.coverages.some(({ missing }) => missing.some(entry => entry.node === node))) return 'unknown';
    return restarts && last > (here().time.end ?? now()) - backOff ? 'not running' : 'gone';
  }

  async current() {
    const find = path => this.get(path, { q: this.text, latest: true, limit: shown + 1 }, 'Not searched');
    const [{ nodes = [] }, { namespaces = [] }, { pods = [] }] = await Promise.all(['node', 'namespace', 'pod'].map(find));
    // A node exists even if it does not respond.
    for (const name of [...nodes.map(({ name }) => name), ...merge(this.coverages).missing.map(({ node }) => node)]) this.add(aNode(name));
    for (const { name } of namespaces) this.add(aNamespace(name));
    for (const pod of pods) this.add(aPod(pod));
  }

  async past() {
    const find = (kind, limit) => this.get(`top/${kind}`, { q: this.text, ...period(here().time), sort: 'memory', by: 'peak', limit }, 'The period was not searched');
    const [{ items: nodes = [] }, { items: pods = [], total }] = await Promise.all([find('nodes', 4 * shown), find('pods', fetched), this.claims()]);
    this.truncated = total > pods.length;
    for (const node of nodes) this.add(aNode(node.name), node);
    for (const pod of pods) {
      this.add(aNamespace(pod.namespace));
      if (states && pod.workload?.name && pod.workload.kind !== 'Pod') this.add(aWorkload(pod));
      this.add(aPod(pod), pod);
    }
  }

  // claims adds those that a pod has mounted at the end of the period.
  async claims() {
    if (agent || !this.wants('persistentvolumeclaim')) return;
    const [name, namespace] = this.text.split('/').reverse().map(literal);
    const matchers = namespace === undefined ? { persistentvolumeclaim: `.*${name}.*` } : { namespace: `.*${namespace}`, persistentvolumeclaim: `${name}.*` };
    const selector = Object.entries(matchers).map(([label, pattern]) => `${label}=~${JSON.stringify(pattern)}`).join(', ');
    const query = `group by (namespace, persistentvolumeclaim) (kubelet_volume_stats_capacity_bytes{${selector}})`;
    const { data } = await this.get('query', { query, time: here().time.end ?? Math.floor(now()), limit: fetched }, 'Claims were not searched');
    for (const { metric } of data?.result ?? []) this.add(aClaim(metric));
  }

  // result returns the suggestions, exact matches first, and notes on what they lack.
  result() {
    const exact = ({ name }) => name === this.text || name.endsWith(`/${this.text}`);
    const all = [...this.matches.values()].sort((a, b) => exact(b) - exact(a) || groups.indexOf(groupOf(a)) - groups.indexOf(groupOf(b)));
    const lists = [...Map.groupBy(all, match => `${groupOf(match)} ${match.gone}`).values()], coverage = merge(this.coverages);
    const suggestions = lists.flatMap(list => list.slice(0, shown));
    const notes = [...this.failures, !allAnswered(coverage) && unsearched(coverage), coverage.lostNodes && `Some history of this period ${unkept(coverage) ? 'was not kept' : 'is lost'}`,
      (this.truncated || suggestions.length < all.length) && 'There are more matches. Type more of the name.'];
    return { suggestions, notes: notes.filter(Boolean) };
  }
}

export function addSearch(form) {
  const input = form.querySelector('input'), busy = form.querySelector('[role=status]');
  const list = new Listbox(input, form.querySelector('ul'), open);
  let running = new AbortController(), listed = ''; // listed is the text that the list belongs to

  const typed = () => input.value.trim().toLowerCase();

  function close() {
    running.abort();
    list.close();
    busy.textContent = listed = '';
  }

  function open({ path, time }) {
    if (time) {
      close();
      location.hash = write({ ...here(), time });
      return look(false);
    }
    input.value = '';
    close();
    input.blur();
    location.hash = write({ path, time: here().time });
  }

  // show keeps a selection that the user has moved.
  function show(search, done) {
    const { suggestions, notes } = search.result(), moved = listed === typed() && list.at > 0 && key(list.selected);
    if (done && !suggestions.length && !notes.length) {
      notes.push('Nothing found in this period');
      if (here().time.seconds < wider.time.seconds) suggestions.push(wider);
    }
    list.show(suggestions, notes, Math.max(0, suggestions.findIndex(suggestion => key(suggestion) === moved)));
    listed = typed();
    busy.textContent = done ? '' : 'Searching the period…';
  }

  // look searches for the typed text. With submitted, it does not wait, and
  // opens the first match.
  async function look(submitted) {
    if (!typed()) return close();
    running.abort();
    running = new AbortController();
    const { signal } = running, searches = readingsOf(typed()).map(reading => new Search(reading, signal));
    try {
      for (const search of searches) {
        for (const [step, after] of [[search.current, currentAfter], [search.past, periodAfter]]) {
          if (!submitted) await pause(after, signal);
          await step.call(search);
          signal.throwIfAborted();
          const done = step === search.past && (search.matches.size > 0 || search === searches.at(-1));
          show(search, done);
          if (submitted && list.selected && list.selected !== wider) return open(list.selected);
          if (done) return;
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  input.addEventListener('input', () => look(false));
  input.addEventListener('keydown', event => event.key === 'Escape' && input.blur());
  input.addEventListener('blur', close);
  form.addEventListener('submit', event => {
    event.preventDefault();
    if (listed === typed() && list.selected) open(list.selected);
    else look(true);
  });
  return { focus: () => input.focus() };
}
