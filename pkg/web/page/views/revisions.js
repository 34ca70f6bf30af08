// A workload's revisions side by side, each compared with the one before it.
import { csvButton, saveCSV } from '../csv.js';
import { h, replace } from '../dom.js';
import { errorRatio, latency, perSecond, requestTime } from '../figures.js';
import { brief, bytes, clock, cores, count, day, duration, moment, sameDay } from '../units.js';

// metrics has the title and the unit of each resource.
export const metrics = { cpu: { title: 'CPU', unit: cores }, memory: { title: 'Memory', unit: bytes } };

const containerOf = (revision, name) => revision?.containers.find(container => container.name === name);

// revisionsCSV has the columns of kubectl rollcall workload --revisions.
const revisionsCSV = {
  name: 'revisions',
  columns: {
    revision: ({ revision }) => revision.name,
    current: ({ revision }) => Boolean(revision.current),
    first: ({ revision }) => revision.first,
    last: ({ revision }) => revision.last,
    pods: ({ revision }) => revision.pods,
    container: ({ container }) => container.name,
    image: ({ container }) => container.image,
    restarts: ({ container }) => container.restarts ?? 0,
    oomKills: ({ container }) => container.oomKills ?? 0,
    cpuMean: ({ container }) => container.mean?.cpu,
    cpuP95: ({ container }) => container.p95?.cpu,
    cpuHighest: ({ container }) => container.max?.cpu,
    memoryMean: ({ container }) => container.mean?.memory,
    memoryP95: ({ container }) => container.p95?.memory,
    memoryHighest: ({ container }) => container.max?.memory,
    requestsPerSecond: ({ revision }) => revision.traffic?.perSecond,
    errorRatio: ({ revision }) => revision.traffic?.errorRatio,
    latencyMean: ({ revision }) => revision.traffic?.mean,
    latencyP95: ({ revision }) => revision.traffic?.p95,
    latencyP95Bound: ({ revision }) => revision.traffic?.p95Bound,
    cpuPerRequest: ({ revision }) => revision.traffic?.cpuPerRequest,
  },
};

export class Revisions {
  some = 3;
  element = h('section', { id: 'revisions', class: 'table', tabindex: 0, 'aria-label': 'Revisions' });

  show(workload) {
    // After a rollback, the current revision is not the last that was created.
    const place = ({ name, current }) => !name ? 0 : current ? 2 : 1;
    this.all = (workload.revisions ?? []).toSorted((a, b) => place(a) - place(b) || a.last - b.last);
    this.named = this.all.filter(({ name }) => name);
    this.unlisted = workload.revisionsNotListed;
    this.draw();
  }

  draw() {
    const shown = this.all.slice(-this.some), more = this.all.length - shown.length;
    const previous = revision => this.named.find(({ name }) => name === revision.previous);
    const line = (title, cell) => h('tr', {}, h('th', { scope: 'row' }, title), shown.map(revision => h('td', {}, cell(revision))));
    const names = [...new Set(shown.toReversed().flatMap(({ containers }) => containers.map(({ name }) => name)))];
    const group = name => {
      const row = (title, cell) => line(title, revision => containerOf(revision, name) ? cell(containerOf(revision, name), containerOf(previous(revision), name)) : '–');
      return h('tbody', { 'data-container': name }, h('tr', {}, h('th', { scope: 'rowgroup', colspan: shown.length + 1 }, `Container ${name}`)),
        row('Image', (now, before) => now.image ? image(now.image, before?.image) : '–'),
        Object.entries(metrics).map(([metric, { title }]) => [
          row(`${title} request / limit`, (now, before) => now.image ? [resources(now, metric), differs(resources(now, metric), before && resources(before, metric))] : '–'),
          ['mean', 'p95', 'max'].map(stat => row(`${title} ${stat}`, now => usage(metric, now[stat]?.[metric], now.change?.[stat]?.[metric])))]),
        row('Restarts', now => incidents(now, now.restarts)), row('OOM kills', now => incidents(now, now.oomKills)));
    };
    const served = (title, figure) => line(title, ({ traffic }) => traffic ? figure(traffic) : '–');
    const requests = shown.some(({ traffic }) => traffic) && h('tbody', { id: 'served' },
      h('tr', {}, h('th', { scope: 'rowgroup', colspan: shown.length + 1 }, 'Requests in its last hour')),
      served('Rate', traffic => `${perSecond(traffic.perSecond)}/s`),
      served('Errors', errorRatio),
      served('Latency p95', latency),
      served('CPU per request', traffic => requestTime(traffic.cpuPerRequest)));
    const save = () => saveCSV(revisionsCSV, this.all.flatMap(revision => revision.containers.map(container => ({ revision, container }))));
    replace(this.element, h('div', { class: 'head' }, h('h2', {}, 'Revisions'), csvButton('revisions', save)),
      h('table', {}, h('thead', {}, h('tr', {}, h('th', { scope: 'col' }, 'Revision'),
        shown.map(({ name, current }) => h('th', { scope: 'col' }, name || 'Unknown', current ? [' ', h('small', {}, 'current')] : '')))),
      h('tbody', {}, line('Seen', seen), line('Pods', pods)), requests, names.map(group)),
      h('p', { class: 'soft' }, `Usage is that of one pod.${this.named.length > 1 ? ' The revisions ran at different times, so their load may differ too.' : ''}`,
        this.unlisted ? ` Not listed: ${count(this.unlisted, 'older revision')}.` : ''),
      more ? h('button', { type: 'button', class: 'more', onclick: () => { this.some = Infinity; this.draw(); } }, `Show ${count(more, 'earlier revision')}`) : '');
  }
}

const pods = ({ pods, podsEnded, podsGuessed }) =>
  [pods, podsEnded && `${podsEnded} ended`, podsGuessed && `${podsGuessed} assigned by name`].filter(Boolean).join(', ') || '0';

// amount formats a request or a limit.
export const amount = (metric, value) => value ? brief(metrics[metric].unit, value) : 'none';

const resources = ({ requests, limits }, metric) => `${amount(metric, requests?.[metric])} / ${amount(metric, limits?.[metric])}`;

const differs = (text, before) => before && before !== text ? [' ', h('span', { class: 'change' }, 'changed')] : '';

// image shows an image's name and tag above its registry and path.
function image(reference, before) {
  const cut = reference.lastIndexOf('/');
  return [reference.slice(cut + 1), differs(reference, before), cut > 0 ? h('small', { class: 'below' }, reference.slice(0, cut)) : ''];
}

const seen = ({ first, last }) => !first ? '–'
  : [`${moment(first)} to ${sameDay(first, last) ? '' : `${day(last)}, `}${clock(last)}`, h('small', { class: 'below' }, duration(last - first))];

// A container without an image has no recorded state, so its counts are unknown.
const incidents = ({ image }, number) => number ? h('span', { class: 'warm' }, number.toLocaleString('en')) : image ? '0' : '–';

// usage shows a value with its difference from the previous revision, if that is notable.
function usage(metric, value, by) {
  const before = value - by, share = before ? ` ${Math.round(Math.abs(by) / before * 100).toLocaleString('en')} %` : '';
  return [brief(metrics[metric].unit, value), by ? [' ', h('span', { class: by > 0 ? 'change up' : 'change' }, `${by > 0 ? '▲' : '▼'}${share}`)] : ''];
}
