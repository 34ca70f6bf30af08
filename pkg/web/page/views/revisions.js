// A workload's revisions side by side, each compared with the one before it.
import { h, replace } from '../dom.js';
import { brief, bytes, clock, cores, count, day, duration, moment, sameDay } from '../units.js';

// metrics has the title and the unit of each resource, and the least difference
// that is not noise, in millicores or bytes.
export const metrics = { cpu: { title: 'CPU', unit: cores, least: 5 }, memory: { title: 'Memory', unit: bytes, least: 4 << 20 } };

// notable is the share by which usage must differ to count as changed.
const notable = 0.1;

// change returns the relative change of a metric, 0 if it is noise, or NaN if it
// is unknown. It is infinite if the earlier value is 0.
function change(metric, before, after) {
  const by = after - before;
  return Math.abs(by) < Math.max(metrics[metric].least, notable * before) ? 0 : by / before;
}

const share = by => Number.isFinite(by) ? `${Math.round(Math.abs(by) * 100).toLocaleString('en')} % ` : '';
const containerOf = (revision, name) => revision?.containers.find(container => container.name === name);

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

  // verdict compares the mean usage of the current revision with the previous
  // one's, in a sentence for each container that has changed.
  verdict() {
    const [before, after] = this.named.slice(-2);
    if (!after) return before ? 'Only one revision ran in this time range.' : '';
    const compared = after.containers.map(({ name, mean }) => ({ name,
      changes: Object.keys(metrics).map(metric => [metric, change(metric, containerOf(before, name)?.mean?.[metric], mean?.[metric])]).filter(([, by]) => !Number.isNaN(by)),
    })).filter(({ changes }) => changes.length);
    if (!compared.length) return 'The last two revisions have no samples to compare.';
    const changed = compared.filter(({ changes }) => changes.some(([, by]) => by));
    const words = ([metric, by]) => h('span', { class: by > 0 ? 'warm' : null }, `${by ? share(by) + (by > 0 ? 'more' : 'less') : 'about the same'} ${metric === 'cpu' ? 'CPU' : metric}`);
    const clause = ({ name, changes }) => [after.containers.length > 1 ? `container ${name}` : 'a pod', ' uses ', changes.map((one, i) => [i ? ' and ' : '', words(one)])];
    return ['Compared with the previous revision, ', (changed.length ? changed : compared).map((one, i) => [i ? '; ' : '', clause(one)]), ' on average.'];
  }

  draw() {
    const shown = this.all.slice(-this.some), more = this.all.length - shown.length;
    const previous = revision => this.named[this.named.indexOf(revision) - 1];
    const line = (title, cell) => h('tr', {}, h('th', { scope: 'row' }, title), shown.map(revision => h('td', {}, cell(revision))));
    const names = [...new Set(shown.toReversed().flatMap(({ containers }) => containers.map(({ name }) => name)))];
    const group = name => {
      const row = (title, cell) => line(title, revision => containerOf(revision, name) ? cell(containerOf(revision, name), containerOf(previous(revision), name)) : '–');
      return h('tbody', { 'data-container': name }, h('tr', {}, h('th', { scope: 'rowgroup', colspan: shown.length + 1 }, `Container ${name}`)),
        row('Image', (now, before) => now.image ? image(now.image, before?.image) : '–'),
        Object.entries(metrics).map(([metric, { title }]) => [
          row(`${title} request / limit`, (now, before) => now.image ? [resources(now, metric), differs(resources(now, metric), before && resources(before, metric))] : '–'),
          ['mean', 'p95', 'max'].map(stat => row(`${title} ${stat}`, (now, before) => usage(metric, now[stat]?.[metric], before?.[stat]?.[metric])))]),
        row('Restarts', now => incidents(now, now.restarts)), row('OOM kills', now => incidents(now, now.oomKills)));
    };
    replace(this.element, h('h2', {}, 'Revisions'),
      h('table', {}, h('thead', {}, h('tr', {}, h('th', { scope: 'col' }, 'Revision'),
        shown.map(({ name, current }) => h('th', { scope: 'col' }, name || 'Unknown', current ? [' ', h('small', {}, 'current')] : '')))),
      h('tbody', {}, line('Seen', seen), line('Pods', pods)), names.map(group)),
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

function usage(metric, value, before) {
  const by = change(metric, before, value);
  return [brief(metrics[metric].unit, value), by ? [' ', h('span', { class: by > 0 ? 'change up' : 'change' }, `${by > 0 ? '▲' : '▼'} ${share(by)}`.trim())] : ''];
}
