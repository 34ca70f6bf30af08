// Charts of throttling, disks and dropped packets. Their sources are optional, so a line of
// text replaces a chart without data, and nothing here fails a view.
import { node as agent, now, ownFailure } from './api.js';
import { Chart } from './chart.js';
import { h, replace } from './dom.js';
import { highest, newest, readSteps, stepsOf } from './history.js';
import { equals, oneOf, plainWarning } from './promql.js';
import { bytesPerSecond, percent, plain, seconds, wholePercent } from './units.js';
import { warning } from './warnings.js';

const points = 150; // of each series
const colors = 6; // line1 to line6 in the style sheet

// interval is the longest time between two readings of a source, in seconds. A
// rate's window holds at least four. The charts omit the last interval, because
// a reading that is still due would make a rate look too low.
const interval = 60;

// physical excludes the devices that pass their I/O on to others, so that
// nothing counts twice.
const physical = 'device!~"(/dev/)?(dm-|md|loop).*"';

// whereAndWhen matches the start of a warning about a source. If there is no data
// at all, only the reason after it matters.
const whereAndWhen = /^the result lacks series of source \w+ on .+? between .+? and .+?: /;

/**
 * Returns the warnings of a response as one text, which begins with those about a source.
 * @param {string[]} warnings
 * @returns {string}
 */
function joinWarnings(warnings) {
  const all = warnings.map(plainWarning);
  const ofSources = all.filter(text => whereAndWhen.test(text));
  const others = all.filter(text => !whereAndWhen.test(text));
  return [...ofSources, ...others].join('; ');
}

// A panel describes a chart. queries(rate) returns [label, PromQL] pairs, where
// label(labels) names a series, and rate(metric, matchers) is its rate. absent
// explains a complete result without series.
const throttling = (by, label) => ({
  title: 'CPU throttling: periods at the limit', unit: wholePercent, subject: 'CPU throttling', absent: 'it needs a CPU limit',
  queries: rate => [[label, `sum by (${by}) (${rate('container_cpu_cfs_throttled_periods_total')}) / sum by (${by}) (${rate('container_cpu_cfs_periods_total')})`]],
});

const transfer = (read, written) => ({
  title: 'Disk I/O', unit: bytesPerSecond, subject: 'disk I/O',
  queries: rate => [[() => 'read', `sum(${rate(read, physical)})`], [() => 'written', `sum(${rate(written, physical)})`]],
});

const busy = {
  title: 'Disks: time with requests in progress', unit: percent, subject: 'disk I/O',
  queries: rate => [[({ device }) => device, `sum by (device) (${rate('node_disk_io_time_seconds_total', physical)})`]],
};

const meanLatency = (rate, time, requests) => `sum by (device) (${rate(time, physical)}) / sum by (device) (${rate(requests, physical)})`;

const latency = {
  title: 'Disks: mean latency of a request', unit: seconds, subject: 'disk latency', absent: 'no disk has completed a request',
  queries: rate => [
    [({ device }) => `${device} read`, meanLatency(rate, 'node_disk_read_time_seconds_total', 'node_disk_reads_completed_total')],
    [({ device }) => `${device} write`, meanLatency(rate, 'node_disk_write_time_seconds_total', 'node_disk_writes_completed_total')],
  ],
};

const drops = {
  title: 'Network: packets dropped per second', unit: plain, subject: 'dropped packets',
  queries: rate => [[() => 'incoming', `sum(${rate('node_network_receive_drop_total')})`], [() => 'outgoing', `sum(${rate('node_network_transmit_drop_total')})`]],
};

const containerDisks = transfer('container_fs_reads_bytes_total', 'container_fs_writes_bytes_total');
const cadvisor = 'the source cadvisor (Helm value sources.kubeletMetrics)';

export const ofPod = (page, namespace, pod) => new Collected(page, cadvisor, [throttling('container', ({ container }) => container), containerDisks])
  .select(equals('namespace', namespace), equals('pod', pod), 'container!=""');

export const ofNode = (page, node) => new Collected(page, 'the source proc', [transfer('node_disk_read_bytes_total', 'node_disk_written_bytes_total'), busy, latency])
  .select(equals('node', node));

export const ofInterfaces = (page, node) => new Collected(page, 'the source host', [drops]).select(equals('node', node), 'device!="lo"');

// ofPods returns charts that are empty until selectPods is called.
export const ofPods = page => new Collected(page, cadvisor, [throttling('pod, container', ({ pod, container }) => `${pod} ${container}`), containerDisks]);

class Collected {
  // source names the source of the panels, and its switch.
  constructor(page, source, panels) {
    Object.assign(this, { page, source, next: 0 });
    this.panels = panels.map(panel => ({ ...panel, chart: new Chart(page, panel.title, panel.unit) }));
    for (const { chart } of this.panels) chart.element.hidden = true;
    this.charts = h('div', { class: 'pair', hidden: true }, this.panels.map(({ chart }) => chart.element));
    this.notes = h('div', { class: 'soft' });
    this.element = h('section', { class: 'collected', 'aria-label': [...new Set(panels.map(({ subject }) => subject))].join(' and ') }, this.charts, this.notes);
  }

  select(...matchers) {
    if (`${matchers}` !== `${this.matchers}`) this.next = 0;
    this.matchers = matchers;
    return this;
  }

  // selectPods selects some pods. caveat says so if they are not all of the view.
  selectPods(namespace, pods, caveat) {
    this.caveat = caveat;
    return this.select(equals('namespace', namespace), oneOf('pod', pods.toSorted()), 'container!=""');
  }

  async update() {
    if (agent) return this.explain([`An agent's page has no ${this.element.ariaLabel}. An aggregator's page shows it from ${this.source}.`]);
    if (now() < this.next) return;
    const steps = stepsOf(this.page.state.time, points);
    const results = await Promise.all(this.panels.map(panel => this.fetch(panel, steps)));
    this.next = now() + Math.max(interval, steps.step / 2);
    const warnings = [...new Set(results.flatMap(result => result.warnings))], empty = this.panels.filter((_, i) => !results[i].lines.length);
    this.panels.forEach(({ chart }, i) => { chart.element.hidden = !results[i].lines.length; });
    this.charts.hidden = empty.length === this.panels.length;
    this.panels.forEach(({ chart }, i) => chart.element.hidden || chart.show({ history: steps, lines: results[i].lines, marks: this.marks }));
    this.explain([this.summary(empty, warnings), !this.charts.hidden && this.caveat]);
  }

  // mark sets the events on the charts.
  mark(marks) {
    this.marks = marks;
    for (const { chart } of this.panels) if (chart.history) chart.show({ history: chart.history, lines: chart.lines, marks });
  }

  // fetch returns the lines of a panel, and what they lack.
  async fetch({ queries }, steps) {
    const { first: start, last, step } = steps, end = Math.max(start, Math.min(last, Math.floor((now() - interval) / step) * step));
    const lines = [], warnings = [];
    const rate = (metric, ...more) => `rate(${metric}{${[...this.matchers, ...more].join(', ')}}[${Math.max(step, 4 * interval)}s])`;
    const failed = error => ({ warnings: [ownFailure(error).message] });
    const responses = await Promise.all(queries(rate).map(async ([label, query]) => ({ label, ...await this.page.get('query_range', { query, start, end, step }).catch(failed) })));
    for (const response of responses) {
      if (response.warnings?.length) warnings.push(joinWarnings(response.warnings));
      lines.push(...(response.data?.result ?? []).map(({ metric, values }) => ({ label: response.label(metric), values: readSteps(values, steps) })));
    }
    const known = lines.filter(({ values }) => !Number.isNaN(newest(values)));
    const named = known.length > colors ? known.toSorted((a, b) => highest(b.values) - highest(a.values)).slice(0, colors) : known;
    return { warnings, lines: [...known.filter(line => !named.includes(line)).map(({ values }) => ({ color: 'border', values })),
      ...named.map((line, i) => ({ ...line, color: `line${i + 1}` }))] };
  }

  // summary explains the panels without data, and what the others lack.
  summary(empty, warnings) {
    const subjects = [...new Set(empty.map(({ subject }) => subject))].join(' or ');
    const why = warnings[0]?.replace(/\.?$/, '.');
    if (why && empty.length === this.panels.length) return `No data on ${subjects}: ${why.replace(whereAndWhen, '')}`;
    if (why) return warning(why, 'The data is incomplete: ');
    if (empty.length === this.panels.length) return `No data on ${subjects} in this time range from ${this.source}.`;
    return empty.length ? `No data on ${subjects} in this time range${empty[0].absent ? `: ${empty[0].absent}` : ''}.` : '';
  }

  explain(notes) { replace(this.notes, notes.filter(Boolean).map(note => note instanceof Node ? note : h('p', {}, note))); }
}
