// The recommended resources of a workload, as a table and as YAML.
import { h } from '../dom.js';
import { count, duration, percent, withUnit } from '../units.js';
import { amount, metrics } from './revisions.js';

const template = ['spec', 'template', 'spec'];

// podSpecs has the path to the pod's specification in the kinds that accept a
// strategic merge patch of it. The template of a Job is immutable, and any patch
// of a custom resource would replace its whole list of containers.
const podSpecs = {
  Deployment: template, StatefulSet: template, DaemonSet: template, ReplicaSet: template, ReplicationController: template,
  CronJob: ['spec', 'jobTemplate', ...template],
};

const sides = { requests: 'request', limits: 'limit' };
const quantity = (metric, value) => metric === 'cpu' ? `${value}m` : `${Math.ceil(value / 2 ** 20)}Mi`;
const nest = (key, lines) => lines.length ? [`${key}:`, ...lines.map(line => `  ${line}`)] : [];

// toYAML returns a patch for a kind of podSpecs, and otherwise a part of a pod's
// specification.
function toYAML(kind, containers) {
  const resources = recommended => Object.keys(sides).flatMap(side =>
    nest(side, Object.entries(recommended[side] ?? {}).map(([metric, value]) => `${metric}: ${quantity(metric, value)}`)));
  // Without quotes, a name such as "no" or "1" would not be a string.
  const item = ({ name, recommended }) => [`- name: ${JSON.stringify(name)}`, ...nest('resources', resources(recommended)).map(line => `  ${line}`)];
  const list = (key, some) => some.length ? [`${key}:`, ...some.flatMap(item)] : [];
  const spec = [...list('initContainers', containers.filter(({ role }) => role)), ...list('containers', containers.filter(({ role }) => !role))];
  return (podSpecs[kind] ?? []).reduceRight((lines, key) => nest(key, lines), spec).join('\n') + '\n';
}

// recommendation returns the content of the section. longer is a link to a longer
// time range, or ''.
export function recommendation(workload, { recommendationRule: rule, throttlingUnknown, coverage }, longer) {
  const { namespace, kind, name, containers } = workload;
  // A patch in another order would change the order in which init containers run.
  const advised = containers.filter(({ recommended }) => recommended).sort((a, b) => (a.recommended.position ?? 0) - (b.recommended.position ?? 0));
  const heading = h('h2', {}, 'Recommendation'), how = h('p', {}, h('small', {}, rule));
  if (!advised.length) return [heading, h('p', {}, 'This time range has too few samples of the current image.', longer), how];
  const others = containers.filter(({ recommended }) => !recommended).map(({ name }) => name);
  const spans = advised.map(({ recommended }) => recommended.seconds), least = Math.min(...spans);
  const text = h('pre', { tabindex: 0, role: 'group', 'aria-label': 'The recommendation as YAML' }, toYAML(kind, advised));
  return [heading,
    h('table', {}, h('thead', {}, h('tr', {}, ['Resource', 'Current', 'Recommended'].map((title, i) => h('th', { scope: 'col', class: i ? 'number' : null }, title)))),
      advised.map(container => rows(container, containers.length > 1))),
    h('p', {}, least ? `The samples span ${duration(least) === duration(Math.max(...spans)) ? '' : 'at least '}${duration(least)}. ` : '',
      advised.some(({ recommended }) => recommended.oomKilledAt) ? 'The memory is raised because of OOM kills; that does not cure a leak. ' : '',
      advised.filter(({ recommended }) => recommended.throttled).map(({ name, recommended }) => h('span', { class: 'warm' },
        `Container ${name} was throttled in ${withUnit(percent, recommended.throttled)} of its CPU periods, so it needs more than it used, and its CPU request is not lowered. `)),
      throttlingUnknown ? h('span', { class: 'soft' }, `Throttling may hide a higher need for CPU: ${throttlingUnknown}. `) : '',
      others.length ? `There is no recommendation for ${others.length > 1 ? count(others.length, 'container') + ':' : 'container'} ${others.join(', ')}. ` : '',
      coverage.complete ? '' : h('span', { class: 'bad' }, 'The data is incomplete, so a peak may be missing. '),
      longer ? ['A short time range may miss a daily or weekly peak.', longer] : ''),
    h('div', { class: 'yaml' }, text, h('button', { type: 'button', 'aria-live': 'polite', onclick: ({ target }) => copy(text, target) }, 'Copy YAML')),
    podSpecs[kind] ? h('p', {}, 'Save it as patch.yaml, and run: ', h('code', {}, `kubectl -n ${namespace} patch ${kind.toLowerCase()} ${name} --patch-file patch.yaml`),
      containers.length > 1 ? 'First remove any container that a webhook injects.' : '')
      : h('p', {}, `Put these values into the manifest of the ${kind === 'StaticPod' ? 'static pod' : kind}.`),
    workload.requests || workload.limits ? h('p', {}, 'The pods also have pod-level resources, which these values must not exceed.') : '', how];
}

function rows(container, named) {
  const row = (metric, side) => {
    const advice = container.recommended[side]?.[metric];
    return advice && h('tr', {}, h('th', { scope: 'row' }, `${metrics[metric].title} ${sides[side]}`),
      [container[side]?.[metric], advice].map(value => h('td', { class: 'number' }, amount(metric, value))));
  };
  return h('tbody', {}, named && h('tr', {}, h('th', { scope: 'rowgroup', colspan: 3 }, `Container ${container.name}`)),
    Object.keys(metrics).map(metric => Object.keys(sides).map(side => row(metric, side))));
}

async function copy(text, button) {
  try {
    await navigator.clipboard.writeText(text.textContent);
    button.textContent = 'Copied';
  } catch { // the clipboard is available only on HTTPS and localhost
    getSelection().selectAllChildren(text);
    button.textContent = 'Selected: now copy it';
  }
  setTimeout(() => { button.textContent = 'Copy YAML'; }, 3000);
}
