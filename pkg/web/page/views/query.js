// A PromQL query, with a chart and a table of its result.
import { APIError, now } from '../api.js';
import { Chart } from '../chart.js';
import { Completer } from '../complete.js';
import { h } from '../dom.js';
import { mean, readSteps, stepsOf } from '../history.js';
import { here, write } from '../state.js';
import { Table } from '../table.js';
import { count, duration, moment, plain } from '../units.js';

const points = 300; // of each series

// These limit the series that are fetched, drawn, and drawn in colour.
const fetched = 500, drawn = 50, colored = 6;

// rest is the ratio of the pause before a refresh to the time that the query
// took, so that an open tab adds little load.
const rest = 30;

const examples = [
  ['CPU by namespace, in cores', 'sum by (namespace) (rate(container_cpu_usage_seconds_total{container!=""}[5m]))'],
  ['The five pods with the most memory, in bytes', 'topk(5, sum by (node, namespace, pod) (container_memory_working_set_bytes{container!=""}))'],
  ['Restarts within an hour', 'sum by (namespace, pod) (increase(kube_pod_container_status_restarts_total[1h])) > 0'],
  ['The used share of each volume', 'kubelet_volume_stats_used_bytes / kubelet_volume_stats_capacity_bytes'],
  ['Nodes that report samples', 'count(max by (node) (up{job="kubelet"}) == 1)'],
];

// submitted is set while the view is rendered again for a new query, so that
// the field keeps the focus.
let submitted = false;

export class QueryView {
  constructor(page) {
    this.page = page;
    this.query = page.state.options.q?.trim() ?? '';
    this.next = 0; // the earliest time of the next refresh
    this.field = h('textarea', { rows: 1, 'aria-label': 'PromQL query', placeholder: 'A metric or a function, such as memory or rate', 'aria-describedby': 'query-keys',
      'aria-autocomplete': 'list', 'aria-haspopup': 'listbox', 'aria-controls': 'completions', autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' }, this.query);
    const list = h('ul', { id: 'completions', class: 'popup', role: 'listbox', 'aria-label': 'Completions', hidden: true });
    this.completer = new Completer(page, this.field, list);
    this.field.addEventListener('keydown', event => event.key === 'Enter' && !event.shiftKey && !event.defaultPrevented && !event.isComposing && this.run(event));
    this.failure = h('p', { role: 'alert', class: 'trouble', hidden: true });
    this.notes = h('ul', { class: 'notes', 'aria-label': 'Warnings', hidden: true });
    this.chart = new Chart(page, 'Result', plain);
    this.table = new Table({ title: 'Series', some: 20 });
    this.result = h('div', { class: 'result', hidden: true }, this.chart.element, this.table.element);
    this.element = h('div', {}, h('h1', {}, 'Query', h('small', {}, 'PromQL')),
      h('form', { id: 'query', onsubmit: event => this.run(event) }, h('div', {}, this.field, list), h('button', {}, 'Run')),
      h('p', { id: 'query-keys', class: 'minor' }, h('small', {}, 'Enter runs the query. Tab completes a name, Ctrl+Space lists all, and Shift+Enter starts a new line.')),
      this.failure, this.notes, this.result,
      h('details', { class: 'examples', open: !this.query }, h('summary', {}, 'Examples'), h('ul', {}, examples.map(([about, q]) =>
        h('li', {}, h('a', { href: write({ ...page.state, options: { q } }) }, about), h('code', {}, q))))));
    if (submitted || !this.query) queueMicrotask(() => this.focus());
    submitted = false;
  }

  focus() {
    this.field.focus();
    this.field.setSelectionRange(this.query.length, this.query.length);
  }

  run(event) {
    event.preventDefault();
    submitted = true;
    const q = this.field.value.trim() || undefined;
    if (q === here().options.q) this.page.again();
    else this.page.option('q', q);
  }

  async update() {
    const { page, query } = this;
    if (!query) return page.showStatus('Type a query, or choose an example');
    const steps = stepsOf(page.state.time, points), began = now();
    if (began < this.next || steps.last === this.last) return;
    let response;
    try {
      response = await page.get('query_range', { query, start: steps.first, end: steps.last, step: steps.step, limit: fetched });
    } catch (error) {
      if (!(error instanceof APIError) || error.status < 400 || error.status === 401) throw error;
      this.next = Infinity; // a query that is wrong or too expensive is repeated only on request
      return this.showFailure(error.message);
    }
    this.last = steps.last;
    this.next = now() + rest * (now() - began);
    this.show(steps, response);
  }

  showFailure(message) {
    this.failure.textContent = message.replace(/^invalid parameter "query": /, '').replace(/^(\d+):(\d+): (parse error: )?/, 'Line $1, column $2: ');
    this.failure.hidden = false;
    this.result.hidden = this.notes.hidden = true;
    this.page.showStatus('The query failed', 'incomplete');
  }

  show(steps, { data: { result }, warnings = [], infos = [] }) {
    const truncated = warnings.includes('results truncated due to limit');
    const notes = warnings.map(text => text === 'results truncated due to limit' ? `The result has more than ${fetched} series, and only the first ${fetched} are shown. Aggregate them, or use topk.` : text);
    this.notes.replaceChildren(...notes.map(text => h('li', { class: 'bad' }, text)), ...infos.map(text => h('li', {}, text)));
    this.notes.hidden = !this.notes.childElementCount;
    this.page.showStatus(`${notes.length ? `The result has ${count(notes.length, 'warning')}` : 'The result is complete'}, ${moment(steps.last, true)}`, notes.length ? 'incomplete' : 'complete');

    const { common, own } = splitLabels(result.map(({ metric }) => metric));
    const rows = result.map(({ values }, i) => ({ ...own[i], ...readSeries(values ?? [], steps) }));
    const largest = rows.toSorted((a, b) => b.size - a.size).slice(0, drawn);
    largest.slice(0, colored).forEach((row, i) => { row.color = `line${i + 1}`; });
    this.result.hidden = false;
    this.chart.show({ title: rows.length > drawn ? `The largest ${drawn} of ${count(rows.length, 'series', 'series')}` : 'Result', history: steps,
      emptyText: rows.length ? 'No value is a finite number' : 'No series matches in this time range',
      lines: [...largest.slice(colored).map(({ values }) => ({ color: 'border', values })), ...largest.slice(0, colored)] });
    const column = (name, title, minor) => ({ key: name, title, number: true, class: minor && 'minor', value: row => row[name], cell: row => number(row[name]) });
    this.table.show(rows, { title: (truncated ? 'The first ' : '') + count(rows.length, 'series', 'series'),
      note: rows.length ? [common && ['All series match ', h('code', {}, common), '. '], `The query is evaluated every ${duration(steps.step)}.`] : undefined,
      columns: [
        { key: 'name', title: 'Series', value: row => row.name, cell: row => [key(row), h('code', {}, row.name)] },
        column('last', `At ${moment(steps.last, steps.last % 60 > 0)}`), column('lowest', 'Lowest', true), column('mean', 'Mean', true), column('peak', 'Peak'),
      ] });
  }
}

// key returns a sample of a series' line.
function key({ color }) {
  const element = h('i');
  if (color) element.style.background = `var(--${color})`;
  return element;
}

// readSeries returns a series' finite values by step, and its statistics.
function readSeries(samples, steps) {
  const values = readSteps(samples, steps), parse = text => Number(text.replace('Inf', 'Infinity'));
  const known = samples.map(([, text]) => parse(text)).filter(value => !Number.isNaN(value)), [time, text] = samples.at(-1) ?? [];
  return {
    values, size: values.reduce((top, value) => Math.max(top, Math.abs(value) || 0), 0), last: time === steps.last ? parse(text) : undefined,
    ...known.length && { lowest: Math.min(...known), mean: mean(known), peak: Math.max(...known) },
  };
}

// splitLabels formats the labels that all of several series share, and the
// others of each as its name and, shorter, its label in the legend.
function splitLabels(all) {
  const shared = name => all.length > 1 && all.every(labels => labels[name] === all[0][name]);
  const common = Object.keys(all[0] ?? {}).filter(shared);
  const format = (labels, keep) => {
    const { __name__: metric = '', ...others } = Object.fromEntries(Object.entries(labels).filter(([name]) => keep(name)));
    const inner = Object.entries(others).map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(', ');
    return metric && !inner ? metric : `${metric}{${inner}}`;
  };
  const own = labels => {
    const name = format(labels, name => !common.includes(name)), values = Object.keys(labels).filter(name => !common.includes(name)).map(name => labels[name]);
    return { name, label: [...new Set(values)].join(', ') || 'value' };
  };
  return { common: common.length ? format(all[0], name => common.includes(name)) : '', own: all.map(own) };
}

// number keeps all digits before the point, and at least four in all.
function number(value) {
  if (value === undefined) return '–';
  if (Math.abs(value) >= 1e18 || (value && Math.abs(value) < 1e-6)) return value.toExponential(3);
  return value.toLocaleString('en', Math.abs(value) >= 1000 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 4 });
}
