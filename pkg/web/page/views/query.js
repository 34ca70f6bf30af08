// @ts-check
// PromQL queries, with their results.
import { now } from '../api.js';
import { h, replace } from '../dom.js';
import { newestSlot, stepsOf } from '../history.js';
import { QueryField } from '../queryfield.js';
import { QueryResult } from '../queryresult.js';
import { peakInterval, QueryRun } from '../queryrun.js';
import { selectorsOf, unitNamed } from '../queryunit.js';
import { day, here, write } from '../state.js';
import { beginning } from '../status.js';
import { Timeline } from '../timeline.js';
import { count, duration, moment } from '../units.js';

/** The points of each series. */
const points = 300;

/** The ratio of the pause before a refresh to the time that the query took, so that an open tab adds little load. */
const rest = 30;

/** The option of the URL and the letter of each expression. */
const keys = ['q', 'q2', 'q3', 'q4', 'q5', 'q6'];
const letters = 'ABCDEF';

/** The values of the option compare. */
const shifts = new Map([
  ['1d', { name: 'day before', seconds: day }],
  ['7d', { name: 'week before', seconds: 7 * day }],
]);

const examples = [
  ['CPU by namespace', 'sum by (namespace) (rate(container_cpu_usage_seconds_total{container!=""}[5m]))'],
  [
    'The five pods with the most memory',
    'topk(5, sum by (node, namespace, pod) (container_memory_working_set_bytes{container!=""}))',
  ],
  ['Restarts within an hour', 'sum by (namespace, pod) (increase(kube_pod_container_status_restarts_total[1h])) > 0'],
  ['The used share of each volume', 'kubelet_volume_stats_used_bytes / kubelet_volume_stats_capacity_bytes'],
  ['Nodes that report samples', 'count(max by (node) (up{job="kubelet"}) == 1)'],
];

/**
 * The control that has run the queries: a field, its list of labels, or the element with an ID.
 * @typedef {{index?: number, isSplit?: boolean, id?: string}} Origin
 */

/** @type {Origin | undefined} Is set while the view is rendered again, so that the control keeps the focus. */
let submitted;

/**
 * @param {QueryRun[]} runs
 * @returns {string | undefined} the namespace that all selectors or all results have
 */
function namespaceOf(runs) {
  const selected = runs
    .flatMap(run => selectorsOf(run.tree))
    .map(({ matchers }) => matchers?.find(({ name, type }) => name === 'namespace' && type === '=')?.value);
  const returned = runs.flatMap(run => run.series).map(({ metric }) => metric.namespace);
  return [selected, returned].find(names => names[0] && new Set(names).size === 1)?.[0];
}

export class QueryView {
  /** The earliest time of the next refresh, and the time of the last evaluation. */
  next = 0;
  last = 0;
  /** @type {QueryField[]} */
  fields = [];
  /** @type {Timeline | undefined} */
  rollouts;
  origin = submitted;
  notes = h('ul', { class: 'notes', 'aria-label': 'Warnings', hidden: true });
  form = h('div', { id: 'query' });
  add = h('button', { type: 'button', id: 'add', onclick: () => this.addField('').focus() }, 'Add an expression');

  /** @param {Page} page */
  constructor(page) {
    const { options } = page.state;
    submitted = undefined;
    this.page = page;
    this.result = new QueryResult(page);
    const queries = keys.flatMap(key => options[key]?.trim() || []);
    const shift = shifts.get(options.compare ?? '');
    this.runs = queries.map((query, i) => new QueryRun(page, query, queries.length > 1 ? letters[i] : ''));
    this.earlier = shift ? this.runs.map(({ query, letter }) => new QueryRun(page, query, letter, shift)) : [];
    // The option unit applies to the first expression.
    for (const run of [this.runs[0], this.earlier[0]]) {
      if (run) run.unit = unitNamed(options.unit);
    }
    for (const query of queries.length ? queries : ['']) this.addField(query);
    const title = h('h1', {}, 'Query', h('small', {}, 'PromQL'));
    this.element = h('div', {}, title, this.form, this.tools(), this.notes, this.result.element, this.examples());
    if (this.origin || !queries.length) queueMicrotask(() => this.focus());
  }

  /** @param {string} query */
  addField(query) {
    const index = this.fields.length;
    const letter = letters[index];
    const remove = () => field.rewrite('');
    const button = index
      ? h('button', { type: 'button', 'aria-label': `Remove ${letter}`, onclick: remove }, 'Remove')
      : h('button', { type: 'button', class: 'run', onclick: () => this.run({}) }, 'Run');
    /** @type {QueryField} */
    const field = new QueryField(this.page, { query, letter, button, run: how => this.run({ index, ...how }) });
    this.fields.push(field);
    this.form.append(field.element);
    this.add.hidden = this.fields.length === keys.length;
    return field;
  }

  tools() {
    const { options, time } = this.page.state;
    const { step } = stepsOf(time, points);
    /**
     * @param {string} id also that of its option
     * @param {string} text
     */
    const checkbox = (id, text) => {
      const onchange = () => this.run({ id }, { [id]: options[id] ? undefined : 'true' });
      return h('label', {}, h('input', { type: 'checkbox', id, checked: Boolean(options[id]), onchange }), ` ${text}`);
    };
    const choices = [...shifts].map(([value, { name }]) =>
      h('option', { value, selected: value === options.compare }, `the ${name}`),
    );
    const compare = h('select', { id: 'compare' }, h('option', { value: '' }, 'nothing'), choices);
    compare.addEventListener('change', () => this.run({ id: 'compare' }, { compare: compare.value || undefined }));
    const help = 'Enter runs the query. Tab completes a name, Ctrl+Space lists all, and Shift+Enter starts a new line.';
    return h(
      'div',
      { class: 'tools' },
      this.add,
      h('label', {}, 'Compare with ', compare),
      step > peakInterval && !options.instant && checkbox('peaks', `Peak of every ${duration(step)}`),
      checkbox('instant', 'Only at the end of the time range'),
      h('small', { id: 'query-keys', class: 'minor' }, help),
    );
  }

  examples() {
    const items = examples.map(([about, q]) => {
      const link = h('a', { href: write({ ...this.page.state, options: { q } }) }, about);
      return h('li', {}, link, h('code', {}, q));
    });
    return h(
      'details',
      { class: 'examples', open: !this.runs.length },
      h('summary', {}, 'Examples'),
      h('ul', {}, items),
    );
  }

  focus() {
    const { id, index = 0, isSplit } = this.origin ?? {};
    if (id) document.getElementById(id)?.focus();
    else if (!isSplit) (this.fields[index] ?? this.fields[0]).focus();
  }

  /**
   * @param {Origin} origin
   * @param {Page['state']['options']} [changes]
   */
  run(origin, changes) {
    submitted = origin;
    const state = here();
    const queries = this.fields.map(({ input }) => input.value.trim()).filter(Boolean);
    const byKey = Object.fromEntries(keys.map((key, i) => [key, queries[i]]));
    // An edit may change the unit, whereas a split does not.
    const splitsFirst = origin.isSplit && origin.index === 0;
    const keepsUnit = splitsFirst || queries[0] === this.runs[0]?.query;
    const unit = keepsUnit ? state.options.unit : undefined;
    const hash = write({ ...state, options: { ...state.options, ...byKey, unit, ...changes } });
    if (hash === write(state)) this.page.again();
    else location.hash = hash;
  }

  async update() {
    if (!this.runs.length) return this.page.showStatus('Type a query, or choose an example');
    const began = now();
    if (began < this.next) return;
    await this.evaluate();
    this.next = now() + rest * (now() - began);
  }

  async evaluate() {
    const { time, options } = this.page.state;
    const all = [...this.runs, ...this.earlier];
    await Promise.all(all.map(run => run.parse()));
    const isInstant = Boolean(options.instant) || all.some(run => run.isMatrix);
    const end = time.end ?? newestSlot();
    const steps = isInstant ? { first: end, last: end, step: 0, size: 1 } : stepsOf(time, points);
    if (steps.last === this.last) return;
    const findsPeaks = Boolean(options.peaks) && steps.step > peakInterval;
    await Promise.all(all.map(run => run.evaluate(steps, findsPeaks)));
    this.last = steps.last;

    const drawn = all.filter(run => !run.failure);
    if (isInstant) this.result.showInstant(drawn, end);
    else this.result.showRange(drawn, steps, findsPeaks);
    this.showNotes();
    this.showStatus(all, isInstant ? { start: end, end, seconds: 0 } : time);
    await Promise.all([...this.runs.map((run, i) => this.updateField(run, i)), !isInstant && this.markRollouts(drawn)]);
  }

  /**
   * @param {QueryRun} run
   * @param {number} index
   */
  async updateField({ failure, tree, series }, index) {
    const field = this.fields[index];
    field.showFailure(failure);
    if (!tree) return;
    const ends = series.map(({ values }) => values[values.length - 1][0]);
    const listsLabels = this.origin?.index === index && Boolean(this.origin.isSplit);
    await field.offer(tree, ends.length ? Math.max(...ends) : this.last, listsLabels);
  }

  /** @param {QueryRun[]} runs */
  async markRollouts(runs) {
    if (!runs.some(run => run.series.length)) return;
    this.rollouts ??= new Timeline(this.page, { namespace: namespaceOf(runs), types: ['rollout'] });
    // The status line describes only the results.
    await this.rollouts.update(() => {});
    const { marks, error, feed } = this.rollouts;
    /** @type {Coverage | undefined} */
    const coverage = feed.coverage;
    const lacksWorkloads = coverage?.unwatched?.some(({ kind }) => kind);
    const isIncomplete = error || feed.unlisted > 0 || lacksWorkloads;
    this.result.mark(marks, isIncomplete ? 'Some rollouts may have no mark.' : '');
  }

  /** The failure of an expression is shown at its field. */
  showNotes() {
    const runs = this.runs.flatMap((run, i) => (run.failure ? [] : [run, ...this.earlier.slice(i, i + 1)]));
    const items = runs.flatMap(run => run.notes()).map(({ tone, text }) => h('li', { class: tone }, text));
    replace(this.notes, items);
    this.notes.hidden = !items.length;
  }

  /**
   * @param {QueryRun[]} runs
   * @param {Time} time the range that was evaluated
   */
  showStatus(runs, time) {
    if (runs.some(run => run.failure)) {
      this.page.showStatus(runs.length > 1 ? 'A query failed' : 'The query failed', 'incomplete');
      return;
    }
    const warnings = runs.flatMap(run => run.warnings).length;
    const uncovered = this.earlier.find(run => run.knownSince)?.shift;
    const begins = beginning(time);
    let [verdict, text] = ['complete', 'The result is complete'];
    if (warnings) [verdict, text] = ['incomplete', `The result has ${count(warnings, 'warning')}`];
    else if (runs.some(run => run.unknown.length)) [verdict, text] = ['partial', 'The query has an unknown metric'];
    else if (begins.isBefore) [verdict, text] = ['partial', 'Nothing is known about this time'];
    else if (uncovered) [verdict, text] = ['partial', `The history does not cover the ${uncovered.name}`];
    // A window or an offset may reach before the history although the time range does not.
    const knownSince = runs.find(run => run.knownSince)?.knownSince;
    const history = begins.text || (knownSince && `the history begins at ${moment(knownSince)}`);
    this.page.showStatus([`${text}, ${moment(this.last, true)}`, history].filter(Boolean).join('; '), verdict);
  }
}
