// Workloads: the requests and usage of their containers.
import { download, now, period } from '../api.js';
import { h } from '../dom.js';
import { Retry, highest } from '../history.js';
import { adviceLink, adviceRange } from '../retention.js';
import { day, here, write } from '../state.js';
import { Table } from '../table.js';
import { brief, bytes, cores, count, duration, moment } from '../units.js';

// most is the share of a range with samples at which the range counts as
// covered.
const most = 0.95;

// near is the share of a limit at which usage counts as close to it.
const near = 0.9;

// A container is over-provisioned if it requests this many times the
// recommendation, and its pods together would free at least worth, in millicores
// or bytes.
const excess = 2, worth = { cpu: 500, memory: 2 ** 30 };

// workloadsLink returns the URL of this view for one or all namespaces. It
// selects the range for recommendations.
export const workloadsLink = ({ state: { time } }, ...namespace) => write({ path: ['workloads', ...namespace], time: time.start ? time : adviceRange() });

// A WorkloadQuery queries the workloads below a path, such as a namespace.
export class WorkloadQuery {
  constructor(page, ...names) {
    Object.assign(this, { page, path: ['workload', ...names].map(encodeURIComponent).join('/'), when: period(page.state.time) });
    this.retry = new Retry(page.state.time);
  }

  // next returns a new response, or null if none is due. Nodes read the whole
  // range for this query, so one is due only after 1 % of the range has passed.
  async next() {
    const { start, seconds } = this.page.state.time;
    if (this.fetchedAt > (start ? 0 : now() - seconds / 100) && !this.retry.due) return null;
    const response = await this.page.get(this.path, this.when);
    this.fetchedAt = now();
    this.retry.after(response.coverage);
    return response;
  }

  /** @returns {string} a sentence on the time of the response, or '' if the range is fixed or refreshed within a minute */
  get age() {
    const { start, seconds } = this.page.state.time;
    return !start && seconds / 100 > 60 ? `The values are from ${moment(this.fetchedAt)}. ` : '';
  }
}

export class WorkloadsView {
  constructor(page, namespace) {
    Object.assign(this, { page, namespace });
    this.query = namespace ? new WorkloadQuery(page, namespace) : new WorkloadQuery(page);
    this.table = new Table({ title: 'Containers', sort: 'cpuunused', some: 30 });
    this.verdict = h('p', { id: 'verdict' }, 'Querying all nodes for container usage. This can take several seconds.');
    this.rule = h('p');
    this.element = h('div', { class: 'workloads' }, h('h1', {}, 'Workloads', namespace ? h('small', {}, 'in ', h('a', { href: page.link('ns', namespace) }, namespace)) : ''),
      this.verdict, this.table.element, this.rule);
  }

  async update(report) {
    const response = await this.query.next();
    if (!response) return;
    const { workloads, coverage, recommendationRule, throttlingUnknown } = response, { path, when } = this.query, { time } = this.page.state;
    report('history', coverage);
    const rows = workloads.flatMap(({ containers, ...workload }) => containers.map(container => row(workload, container, containers.length > 1)));
    const more = rows.filter(({ cpu, memory }) => cpu.state || memory.state).length;
    const spare = rows.filter(({ spare }) => spare).length;
    this.covered = highest(rows.map(({ covered }) => covered));
    const atMost = time.seconds > day ? 'at most ' : ''; // The share is rounded up, which adds hours to a long range.
    const tooShort = time.seconds <= 3600 ? 'Most recommendations need a longer time range. ' : 'A short time range may miss a peak. ';
    this.verdict.replaceChildren(
      '“11m of 100m”: each pod requests 100m, and used at most 11m in 95 % of the time. ',
      this.covered < most ? `The samples cover ${atMost}${duration(this.covered * time.seconds)}. ` : '',
      basis(workloads),
      this.query.age,
      more ? h('span', { class: 'warm' }, `${count(more, 'container')} used more than requested, or ${near * 100} % of the memory limit. `) : '',
      spare ? `${count(spare, 'container is', 'containers are')} over-provisioned. ` : '',
      h('a', { href: `api/v1/${path}?${new URLSearchParams({ ...when, format: 'csv' })}`, download: 'workloads.csv', onclick: download }, 'Download as CSV'),
      time.seconds < adviceRange().seconds ? h('span', { class: 'below' }, tooShort, adviceLink(here()), '.') : '');
    this.rule.replaceChildren(h('small', {}, recommendationRule ?? '',
      ` Over-provisioned means that a request is at least ${excess} times the recommended one, which would free ${brief(cores, worth.cpu)} or ${brief(bytes, worth.memory)} in all pods together.`,
      throttlingUnknown ? ` Throttling may hide a higher need for CPU: ${throttlingUnknown}.` : ''));
    this.table.show(rows, { title: count(rows.length, 'container'), columns: [
      { key: 'name', title: 'Workload', value: ({ name, container }) => `${name}/${container}`, cell: row => this.name(row) },
      { key: 'pods', title: 'Pods', number: true, class: 'minor', value: ({ pods }) => pods, cell: ({ pods, podsMissing }) => [podsMissing ? h('small', { class: 'bad' }, `${podsMissing} missing `) : '', pods.toLocaleString('en')] },
      ...columns('cpu', 'CPU', cores), ...columns('memory', 'Memory', bytes),
    ] });
  }

  name({ namespace, kind, name, container, several, covered, oomKills, throttled, spare }) {
    const { page } = this, { seconds } = page.state.time;
    const note = covered === 0 ? 'no samples' : covered < most * this.covered ? `only ${duration(covered * seconds)}` : '';
    return [h('a', { href: page.link('workload', namespace, kind, name) }, name), several ? h('b', {}, ` ${container}`) : '', ' ',
      h('small', {}, kind, this.namespace ? '' : [' in ', h('a', { href: workloadsLink(page, namespace) }, namespace)], note ? `, ${note}` : ''),
      oomKills ? [' ', h('span', { class: 'tag warm' }, count(oomKills, 'OOM kill'))] : '',
      throttled ? [' ', h('span', { class: 'tag warm' }, 'throttled')] : '',
      spare ? [' ', h('span', { class: 'tag soft' }, 'over-provisioned')] : ''];
  }
}

/**
 * @param {{containers: {recommended?: {seconds?: number}}[]}[]} workloads
 * @returns {string} a sentence on the history behind the recommendations, or '' if there are none
 */
function basis(workloads) {
  const spans = workloads.flatMap(({ containers }) => containers.map(({ recommended }) => recommended?.seconds ?? 0)).filter(Boolean);
  if (!spans.length) return '';
  const bounds = new Set([duration(Math.min(...spans)), duration(Math.max(...spans))]);
  return `The recommendations rest on ${[...bounds].join(' to ')} of history with the current images. `;
}

// overProvisioned reports whether a container of a workload is over-provisioned.
export const overProvisioned = ({ pods }, { role, requests, recommended }) => role !== 'init' && Object.keys(worth).some(metric => {
  const request = requests?.[metric], advice = recommended?.requests?.[metric];
  return request >= excess * advice && (request - advice) * pods >= worth[metric];
});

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
  return { ...workload, container: name, several, covered, oomKills, throttled: recommended?.throttled,
    spare: overProvisioned(workload, { role, requests, recommended }), cpu: resource('cpu'), memory: resource('memory') };
}

// columns returns the columns for CPU or memory.
function columns(metric, title, unit) {
  const write = value => brief(unit, value);
  const column = (key, title) => ({ key: metric + key, title, number: true, class: 'minor', value: row => row[metric][key], cell: row => write(row[metric][key]) });
  return [
    { key: metric, title, number: true, class: 'first', value: ({ [metric]: { usual, request } }) => usual / request, cell: row => gauge(row[metric], write) },
    column('top', 'highest'), column('limit', 'limit'), column('unused', 'unused'),
    { key: `${metric}advice`, title: 'recommended', number: true, class: 'minor', value: row => row[metric].advice[0],
      cell: ({ [metric]: { advice: [request, limit] } }) => [write(request), limit ? h('small', { class: 'below' }, `limit ${write(limit)}`) : ''] },
  ];
}

// gauge shows usage as a bar, with a mark at the request.
function gauge({ usual, request, state }, write) {
  const end = Math.max(usual || 0, request || 0) || 1;
  const bar = h('i', { class: state ? 'bar hot' : 'bar' }), mark = h('i', { class: 'mark' });
  bar.style.width = `${(usual || 0) / end * 100}%`;
  mark.style.left = `${request / end * 100}%`;
  return [h('span', { class: state ? 'warm' : null }, write(usual)), Number.isNaN(request) ? h('small', {}, 'no request') : h('span', { class: 'of' }, ` of ${write(request)}`),
    h('span', { class: 'gauge' }, bar, Number.isNaN(request) ? '' : mark)];
}
