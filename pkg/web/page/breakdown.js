// Usage split into its parts: stacked charts of CPU and memory, and a ranked
// table.
import { assignColors, bandColors } from './bandcolors.js';
import { Chart } from './chart.js';
import { counted, merge, without } from './coverage.js';
import { h } from './dom.js';
import { MemoryGrowth, growsBy, maxPods } from './growth.js';
import { lacksPods, readyText } from './health.js';
import { highest, newestSlot, resolution } from './history.js';
import { peaksOf } from './peaks.js';
import { Pace, curve, ending, metrics, order, saveRanking, statColumns, toRow } from './ranking.js';
import { RankingRequest, maxBands, maxLimit } from './rankingrequest.js';
import { here, write } from './state.js';
import { Table } from './table.js';
import { count, duration, moment, withUnit } from './units.js';

const minBandsShare = 0.1; // of a chart's height; below it, each band has only a pixel or two
const longStep = 120; // seconds; the mean of such a step can hide a spike
const typingPause = 400; // milliseconds before the nodes are queried for a filter

// kinds has the noun and the view of each kind of part.
const kinds = {
  namespaces: { noun: 'namespace', path: row => ['ns', row.name] },
  workloads: { noun: 'workload', path: row => !row.kind || row.kind === 'Pod' ? ['pod', row.namespace, row.name] : ['workload', row.namespace, row.kind, row.name] },
  pods: { noun: 'pod', path: row => ['pod', row.namespace, row.name] },
  nodes: { noun: 'node', path: row => ['node', row.name] },
};

// A Breakdown shows the parts of what filter selects, which holds parameters of
// /api/v1/top. of is a kind of part, or a list of kinds from which the user
// chooses. The view places the elements charts and table.
export class Breakdown {
  constructor(page, { of, filter = {}, some = 10 }) {
    const { time, options } = page.state, choices = [of].flat();
    Object.assign(this, { page, filter, marks: [], extras: {}, pace: new Pace(time) });
    this.of = choices.includes(options.of) ? options.of : choices[0];
    this.showsTotal = this.of === choices[0]; // A view opens with its whole usage.
    this.request = new RankingRequest(page, this.of, filter);
    this.parts = Object.entries(metrics).map(([metric, { title, unit }]) =>
      ({ metric, chart: new Chart(page, title, unit, { sort: `-${metric}Change` }) }));
    this.list = new Table({ title: `${kinds[this.of].noun}s`, sort: 'memoryPeak', some, text: row => [row.namespace, row.name].filter(Boolean).join('/'),
      csv: () => saveRanking(page, this.of, filter, rows => this.list.sorted(this.list.matching(rows))),
      ordered: () => this.reload(0), extended: () => this.reload(0), filtered: () => this.reload(typingPause) });
    this.growth = this.of === 'pods' ? new MemoryGrowth(page) : undefined;
    this.choices = choices.map(kind => h('a', { 'data-of': kind, 'aria-current': kind === this.of ? 'true' : null }, kind));
    this.charts = h('div', { class: 'breakdown' },
      h('div', { class: 'tools' }, choices.length > 1 && h('nav', { class: 'choice', 'aria-label': 'Split by' }, h('span', {}, 'Split by'), this.choices),
        h('span', { class: 'soft' }, 'Drag over a spike to see what changed.')),
      h('div', { class: 'pair' }, this.parts.map(({ chart }) => chart.element)));
    this.table = this.list.element;
    this.linkChoices();
    addEventListener('optionchange', () => this.linkChoices(), { signal: page.end.signal });
  }

  /**
   * A drag sorts the table by change, and the charts must then stay where the user has dragged.
   * @param {HTMLElement} alerts those of the time range
   * @returns {HTMLElement[]} the alerts, the charts and the table, in their order
   */
  withAlerts(alerts) {
    const isDragged = this.page.state.options.sort?.endsWith('Change');
    return isDragged ? [this.charts, this.table, alerts] : [alerts, this.charts, this.table];
  }

  linkChoices() {
    const state = here();
    this.choices.forEach((link, i) => link.setAttribute('href', write({ ...state, options: { ...state.options, of: i ? link.dataset.of : undefined } })));
  }

  // omit removes a kind of part that the user may not see.
  omit(kind) { this.choices.find(link => link.dataset.of === kind)?.remove(); }

  // mark sets the events on the charts.
  mark(marks) {
    this.marks = marks ?? [];
    this.showCharts();
  }

  // overlay adds {lines, levels} to the charts, by metric.
  overlay(extras) {
    this.extras = extras;
    this.showCharts();
  }

  async update(report) {
    this.report = report;
    if (this.pace.due) await this.load();
  }

  // reload fetches the table's rows after some milliseconds, unless it has them.
  reload(delay) {
    if (!this.ranked) return;
    this.showTable();
    clearTimeout(this.timer);
    const load = () => this.isOutdated ? this.loadRows() : this.updateGrowth(true);
    this.timer = setTimeout(() => load().catch(() => { this.pace.next = 0; }), delay); // the next refresh shows a failure
  }

  // updateGrowth checks the first pods of the table.
  async updateGrowth(forced) {
    if (!this.growth) return;
    await this.growth.update(this.list.sorted(this.list.matching()).filter(row => !row.gone), this.report, forced);
    this.showTable();
  }

  /** Loads the table and the charts. */
  async load() {
    const mine = this.loading = {};
    const { request } = this;
    const wanted = request.forTable(this.list);
    const q = this.list.filter;
    const ranked = await request.get(wanted, Object.keys(metrics));
    const needsMaxima = ranked.step >= longStep && this.of === 'pods' && !request.isOfCluster; // Too expensive for a whole cluster.
    const [responses, found, maxima] = await Promise.all([
      Promise.all(this.parts.map(({ metric }) => this.bandsOf(metric, ranked, wanted))),
      q && !hasAll(ranked) ? request.get({ ...wanted, q }) : ranked,
      // Without them, the charts still have the highest peak of each part.
      needsMaxima ? request.get({ ...wanted, agg: 'max' }).catch(() => undefined) : undefined,
    ]);
    if (mine !== this.loading) return; // the user has changed the table
    this.parts.forEach((part, i) => { part.response = responses[i]; });
    Object.assign(this, { ranked, maxima, found, loaded: { ...wanted, q }, rows: ranked.items.map(toRow), asOf: newestSlot() });
    this.reportCoverage();
    this.choose();
    this.pace.after(this.coverage);
    this.showCharts();
    this.showTable();
    if (this.isOutdated) this.reload(typingPause); // The table has changed during the first load.
    await this.updateGrowth(false);
  }

  /**
   * @param {string} metric
   * @param {Schemas['Tops'] & {hasBands: boolean}} ranked the table's ranking
   * @param {{sort: string, by: string}} wanted its order
   * @returns {Promise<Schemas['Tops']>} a ranking with the largest parts of a chart, which may be beyond the table's limit
   */
  async bandsOf(metric, ranked, wanted) {
    const { sort, by } = this.request.forChart(metric);
    const hasOrder = sort === wanted.sort && by === wanted.by;
    const suffices = hasAll(ranked) || ranked.hasBands || hasOrder;
    return suffices ? ranked : this.request.get({ sort, by, limit: maxBands });
  }

  /** Loads the rows for the table's order, filter and length. The charts stay as they are. */
  async loadRows() {
    const mine = this.loading = {};
    const wanted = this.request.forTable(this.list);
    const q = this.list.filter;
    const found = await this.request.get(q ? { ...wanted, q } : wanted);
    if (mine !== this.loading) return;
    this.found = found;
    this.loaded = { ...wanted, q };
    if (!q) this.rows = found.items.map(toRow);
    this.reportCoverage();
    if (!found.coverage.complete) this.pace.after(this.coverage); // It schedules a retry.
    this.showTable();
    if (this.isOutdated) this.reload(typingPause);
    await this.updateGrowth(true);
  }

  /** @returns {boolean} whether the loaded rows may lack some that the table should show */
  get isOutdated() {
    const { found, loaded, list } = this;
    const isUnfiltered = !loaded.q || found === this.ranked;
    if (hasAll(found) && (isUnfiltered || loaded.q === list.filter)) return false;
    const { sort, by, limit } = this.request.forTable(list);
    const hasSameOrder = loaded.sort === sort && loaded.by === by;
    return !hasSameOrder || loaded.q !== list.filter || loaded.limit < limit;
  }

  reportCoverage() {
    const responses = new Set([this.ranked, this.found, this.maxima, ...this.parts.map(part => part.response)]);
    this.coverage = merge([...responses].filter(Boolean).map(({ coverage }) => coverage));
    this.report(`usage of ${this.of}`, this.coverage);
  }

  /** @returns {string} a note if the table's rows may not be the first of all in its order */
  aboutMissingRows() {
    const { found, list, request } = this;
    if (this.isOutdated) return 'Loading the rows…';
    const isAtLimit = list.some >= maxLimit;
    if (hasAll(found) || (request.followsOrder(list) && !isAtLimit)) return '';
    const rows = found.items.length.toLocaleString('en');
    const isByName = order(list.sort).sort === 'name';
    const which = isByName ? `the first ${rows} by full name` : `the ${rows} with the highest values in the sorted column`;
    return `The table has only ${which}. The filter and the CSV file cover all.`;
  }

  // choose selects the parts of the charts, which share their colours. The part that changed most is on top, where it
  // does not distort the others.
  choose() {
    const wanted = this.parts.map(candidates);
    const inTurns = Array.from({ length: maxBands }, (_, i) => wanted.map(rows => rows[i]?.key)).flat().filter(Boolean);
    this.colors = assignColors([...new Set(inTurns)].slice(0, bandColors.length));
    this.parts.forEach((part, i) => {
      const change = `${part.metric}Change`;
      part.rows = wanted[i].filter(row => this.colors.has(row.key)).sort((a, b) => b[change] - a[change]);
    });
  }

  // link returns the URL of a part. A view with parts of its own keeps the order.
  link(row) {
    const path = kinds[this.of].path(row);
    return write({ path, time: this.page.state.time, options: path[0] === 'pod' ? {} : { sort: here().options.sort } });
  }

  showCharts() {
    if (!this.ranked) return;
    const { time } = this.page.state;
    for (const part of this.parts) {
      const { metric, chart, rows, response: { start, step, sum, total, coverage } } = part;
      const all = curve(sum?.[metric].points), size = all.length;
      const history = size ? { first: start, last: start + (size - 1) * step, step, size, coverage }
        : { first: time.start ?? this.asOf - time.seconds, last: time.end ?? this.asOf, step: time.seconds, size: 2, coverage };
      const twice = row => rows.some(other => other !== row && other.name === row.name);
      const bands = rows.map(row => ({ label: twice(row) ? `${row.namespace}/${row.name}` : row.name, href: this.link(row), color: this.colors.get(row.key), values: row[`${metric}Past`] }));
      const rest = all.map((value, i) => Math.max(0, bands.reduce((left, { values }) => left - (values[i] || 0), value)));
      const others = count(total - rows.length, 'other');
      const hasOthers = total > rows.length && size > 0;
      const omitsOthers = hasOthers && !this.showsTotal && hidesBands(rest, all);
      if (hasOthers && !omitsOthers) bands.push({ label: others, color: 'rest', values: rest });
      const { title, unit } = metrics[metric];
      const { noun } = kinds[this.of];
      const stack = omitsOthers ? all.map((value, i) => value - rest[i]) : all;
      const isLong = step >= longStep;
      const peaks = isLong ? peaksOf(this.peakParts(part, bands), stack, history) : [];
      const aboutPeaks = peaks.length ? `Bars: ${this.maxima ? `peaks of single ${noun}s` : `a ${noun}'s highest peak`}. ` : '';
      const lacks = i => without(coverage, history.first + i * history.step, history.first + (i + 1) * history.step);
      /** @param {number} i */
      const note = i => [
        isLong && h('span', { class: 'soft' }, `Means over ${duration(step)}. ${aboutPeaks}`),
        omitsOthers && h('span', { class: 'soft' }, `Not drawn: ${others} with ${withUnit(unit, rest[i])} `),
        lacks(i) && h('span', { class: 'bad' }, lacks(i)),
      ].filter(Boolean);
      chart.show({ title: omitsOthers ? `${title} of ${rows.length} of ${count(total, noun)}` : `${title} by ${noun}`, history, bands, peaks, marks: this.marks, ...this.extras[metric],
        certain: i => !lacks(i), note });
    }
  }

  // peakParts returns the bands of a chart with what is known of their peaks.
  peakParts({ metric, rows, response }, bands) {
    // A live range may have moved by a step between the two queries.
    const items = this.maxima?.start === response.start ? this.maxima.items : [];
    const maxima = new Map(items.map(toRow).map(row => [row.key, row[`${metric}Past`]]));
    return rows.map((row, i) => ({
      label: bands[i].label, color: bands[i].color, means: bands[i].values,
      maxima: maxima.get(row.key), peak: row[`${metric}Peak`], peakAt: row[`${metric}PeakAt`],
    }));
  }

  showTable() {
    const { page, found, coverage, list, ranked: { total } } = this, { time } = page.state, { noun } = kinds[this.of];
    const { peakStep, statesError } = found;
    const unloaded = this.loaded.q === list.filter ? found.total - found.items.length : 0;
    const rows = found.items.map(toRow).map(row => ({ ...row, growth: this.growth?.of(row).slice(0, 1).map(growsBy)[0] }));
    const name = row => [h('a', { href: this.link(row) }, row.name),
      row.namespace && !this.filter.namespace && h('small', {}, h('a', { href: page.link('ns', row.namespace) }, row.namespace)),
      row.kind && h('small', {}, row.kind),
      row.pods > 0 && h('small', { class: 'minor' }, count(row.pods, 'pod')),
      tag(lacksPods(row.readiness) && (this.of === 'pods' ? 'not ready' : readyText(row.readiness)), 'warm'),
      tag(row.oomKills && count(row.oomKills, 'OOM kill'), 'warm'),
      tag(row.restarts > (row.oomKills ?? 0) && count(row.restarts, 'restart'), 'warm'),
      tag(ending(this.of === 'nodes' ? { ...row, node: row.name } : row, coverage))];
    const note = [
      this.aboutMissingRows(),
      time.start && `The change is the peak minus the lowest value. A ${noun} that started or ended counts from 0.`,
      peakStep > resolution && `Peaks may be those of means over ${duration(peakStep)}.`,
      !time.start && this.pace.slots > 1 && `The values are from ${moment(this.asOf)}.`,
      this.growth && !this.growth.off && rows.length > maxPods && `Only the first ${maxPods} are checked for growing memory.`,
      statesError && `Workloads and restarts may be absent: ${statesError}`,
    ].filter(Boolean).join(' ');
    list.show(rows, { title: counted(total, noun, coverage), note: rows.length || this.isOutdated ? note : '', unloaded, maxRows: maxLimit, columns: [
      { key: 'name', title: noun[0].toUpperCase() + noun.slice(1), value: row => `${row.name}/${row.namespace}`, cell: name },
      ...statColumns(time, rows, list.sort)] });
  }
}

/** @param {Schemas['Tops']} ranking */
const hasAll = ranking => ranking.items.length >= ranking.total;

// candidates returns the parts for a chart, alternately by peak and by change, so that a small part with a spike gets a band too.
function candidates({ metric, response }) {
  const rows = [...response.items, ...response.also ?? []].map(toRow).filter(row => row[`${metric}Peak`] > 0);
  const [largest, changed] = ['Peak', 'Change'].map(name => rows.toSorted((a, b) => b[metric + name] - a[metric + name]));
  return [...new Set(largest.flatMap((row, i) => [row, changed[i]]))].slice(0, maxBands);
}

/**
 * @param {Float64Array} rest the usage of the parts without a band
 * @param {Float64Array} all the usage of all parts
 * @returns {boolean} whether the bands would be too thin to see beside the rest
 */
function hidesBands(rest, all) {
  const height = highest(all.map((value, i) => value - rest[i]));
  return height > 0 && height < minBandsShare * highest(all);
}

const tag = (text, tone = 'soft') => text ? [' ', h('span', { class: `tag ${tone}` }, text)] : '';
