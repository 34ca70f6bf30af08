// Workloads: the requests and usage of their containers.
import { download, now } from '../api.js';
import { h } from '../dom.js';
import { Retry, highest } from '../history.js';
import { write } from '../state.js';
import { Table } from '../table.js';
import { bytes, cores, count, duration, withUnit } from '../units.js';

// most is the share of a range with samples at which the range counts as
// covered.
const most = 0.95;

// near is the share of a limit at which usage counts as close to it.
const near = 0.9;

// workloadsLink returns the URL of this view for one or all namespaces. It
// selects a day, which includes a workload's daily peak.
export const workloadsLink = ({ state: { time } }, ...namespace) => write({ path: ['workloads', ...namespace], time: time.start ? time : { range: '24h' } });

export class WorkloadsView {
  constructor(page, namespace) {
    Object.assign(this, { page, namespace });
    this.path = namespace ? `workload/${encodeURIComponent(namespace)}` : 'workload';
    this.retry = new Retry();
    this.table = new Table({ title: 'Containers', sort: 'cpuunused', some: 30 });
    this.verdict = h('p', { id: 'verdict' }, 'Querying all nodes for container usage. This can take several seconds.');
    this.rule = h('p');
    this.element = h('div', {}, h('h1', {}, 'Workloads', namespace ? h('small', {}, 'in ', h('a', { href: page.link('ns', namespace) }, namespace)) : ''),
      this.verdict, this.table.element, this.rule);
  }

  async update(report) {
    const { page, path } = this, { time } = page.state;
    // Nodes read the whole range for this query, so refresh only after 1 % of
    // the range has passed.
    if (this.fetchedAt > now() - time.seconds / 100 && !this.retry.due) return;
    const when = time.start ? { start: time.start, end: time.end } : { window: time.seconds };
    const { workloads, coverage, recommendationRule } = await page.get(path, when);
    this.fetchedAt = now();
    this.retry.after(coverage);
    report('history', coverage);
    const rows = workloads.flatMap(({ containers, ...workload }) => containers.map(container => row(workload, container, containers.length > 1)));
    const more = rows.filter(({ cpu, memory }) => cpu.state || memory.state).length;
    this.covered = highest(rows.map(({ covered }) => covered));
    this.verdict.replaceChildren(
      '“11 of 100”: each pod requests 100, and used at most 11 in 95 % of the time. ',
      this.covered < most ? `The samples cover ${duration(this.covered * time.seconds)}. ` : '',
      more ? h('span', { class: 'warm' }, `${count(more, 'container')} used more than requested, or ${near * 100} % of the memory limit. `) : '',
      h('a', { href: `api/v1/${path}?${new URLSearchParams({ ...when, format: 'csv' })}`, download: 'workloads.csv', onclick: download }, 'Download as CSV'));
    this.rule.replaceChildren(h('small', {}, 'Recommended is a request and a limit. ', recommendationRule ?? ''));
    this.table.show(rows, { title: count(rows.length, 'container'), columns: [
      { key: 'name', title: 'Workload', value: ({ name, container }) => `${name}/${container}`, cell: row => this.name(row) },
      { key: 'pods', title: 'Pods', number: true, class: 'minor', value: ({ pods }) => pods, cell: ({ pods, podsMissing }) => [podsMissing ? h('small', { class: 'bad' }, `${podsMissing} missing `) : '', pods.toLocaleString('en')] },
      ...columns('cpu', 'CPU', cores, rows), ...columns('memory', 'Memory', bytes, rows),
    ] });
  }

  name({ namespace, kind, name, container, several, covered, oomKills }) {
    const { page } = this, { seconds } = page.state.time;
    const note = covered === 0 ? 'no samples' : covered < most * this.covered ? `only ${duration(covered * seconds)}` : '';
    return [name, several ? h('b', {}, ` ${container}`) : '', ' ', h('small', {}, kind), ' ',
      this.namespace ? '' : [h('small', {}, h('a', { href: workloadsLink(page, namespace) }, namespace)), ' '], note ? h('small', {}, note) : '',
      oomKills ? [' ', h('small', { class: 'bad' }, count(oomKills, 'OOM kill'))] : ''];
  }
}

function row(workload, { name, role, requests, limits, p95, max, covered, oomKills, recommended }, several) {
  const resource = metric => {
    const request = requests?.[metric] ?? NaN, limit = limits?.[metric] ?? NaN, usual = p95?.[metric] ?? NaN, top = max?.[metric] ?? NaN;
    // Only the memory limit counts: it kills the container, whereas the CPU
    // limit throttles it.
    const state = usual > request || (metric === 'memory' && top >= near * limit);
    const advice = [recommended?.requests?.[metric] ?? NaN, recommended?.limits?.[metric] ?? NaN];
    // An init container holds its request only while its pod starts.
    return { request, limit, usual, top, state, advice, unused: role === 'init' ? NaN : Math.max(0, request - usual) * workload.pods };
  };
  return { ...workload, container: name, several, covered, oomKills, cpu: resource('cpu'), memory: resource('memory') };
}

// columns returns the columns for CPU or memory.
function columns(metric, title, unit, rows) {
  const all = rows.map(row => row[metric]);
  const scale = unit(highest(all.flatMap(({ request, top }) => [request, top]))), together = unit(highest(all.map(({ unused }) => unused)));
  const column = (key, title, unit = scale) => ({ key: metric + key, title, number: true, class: 'minor', value: row => row[metric][key], cell: row => unit.write(row[metric][key]) });
  return [
    { key: metric, title: `${title} (${scale.name})`, number: true, value: ({ [metric]: { usual, request } }) => usual / request, cell: row => gauge(row[metric], scale) },
    column('top', 'highest'), column('limit', 'limit'), column('unused', `unused (${together.name})`, together),
    { key: `${metric}advice`, title: 'recommended', number: true, class: 'minor', value: row => row[metric].advice[0],
      cell: ({ [metric]: { advice: [request, limit] } }) => scale.write(request) + (limit ? ` / ${scale.write(limit)}` : '') },
  ];
}

// gauge shows usage as a bar, with a mark at the request.
function gauge({ usual, request, state }, { write }) {
  const end = Math.max(usual || 0, request || 0) || 1;
  const bar = h('i', { class: state ? 'bar hot' : 'bar' }), mark = h('i', { class: 'mark' });
  bar.style.width = `${(usual || 0) / end * 100}%`;
  mark.style.left = `${request / end * 100}%`;
  return [h('span', { class: state ? 'warm' : null }, write(usual)), Number.isNaN(request) ? h('small', {}, 'no request') : ` of ${write(request)}`,
    h('span', { class: 'gauge' }, bar, Number.isNaN(request) ? '' : mark)];
}
