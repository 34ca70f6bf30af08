// @ts-check
// The recommended resources of a workload, as a table and as YAML.
import { copyButton, kubectl } from '../commands.js';
import { h } from '../dom.js';
import { here, keepOption } from '../state.js';
import { duration } from '../units.js';
import { amount, metrics } from './revisions.js';

/**
 * @param {() => void} reload is called when the user changes an option
 * @param {Workload} workload
 * @param {Schemas['Workloads']} response
 * @param {Child} longer a link to a longer time range, or ''
 * @returns {Child} the content of the section
 */
export function recommendation(reload, workload, { recommendationRule, throttlingUnknown, coverage }, longer) {
  const { containers, fitsNoNode, notes = [] } = workload;
  const advised = containers.filter(({ recommended }) => recommended);
  const others = containers.filter(({ recommended }) => !recommended).map(({ name }) => name);
  const heading = h('h2', {}, 'Recommendation');
  const caveats = notes.map(note => h('p', { class: fitsNoNode ? 'bad' : 'warm' }, note));
  const rule = recommendationRule ? ruleDisclosure(recommendationRule) : '';
  if (!advised.length) {
    return [heading, caveats, h('p', {}, 'This time range has too few samples of the current image.', longer), rule];
  }
  const basis = [
    span(advised),
    others.length > 0 && `There is no recommendation for ${others.join(', ')}. `,
    throttlingUnknown &&
      h('span', { class: 'soft' }, `Throttling may hide a higher need for CPU: ${throttlingUnknown}. `),
    !coverage.complete && h('span', { class: 'bad' }, 'The data is incomplete, so a peak may be missing. '),
    longer && ['A short time range may miss a daily or weekly peak.', longer],
  ];
  const titles = ['Resource', 'Current', 'Recommended'].map((title, i) =>
    h('th', { scope: 'col', class: i > 0 && 'number' }, title),
  );
  const bodies = advised.map(container => rows(container, containers.length > 1));
  const table = h('table', {}, h('thead', {}, h('tr', {}, titles)), bodies);
  return [heading, table, caveats, h('p', {}, basis), limitsSwitch(reload), yaml(workload), rule];
}

/**
 * @param {string} rule with a paragraph on each line
 * @returns {Child} a disclosure that is open if the one that it replaces is
 */
export function ruleDisclosure(rule) {
  const open = document.querySelector('#advice-rule[open]') !== null;
  const paragraphs = rule.split('\n').map(text => h('p', {}, text));
  return h(
    'details',
    { id: 'advice-rule', open },
    h('summary', { class: 'soft' }, 'How the recommendations are computed'),
    paragraphs,
  );
}

/** @param {WorkloadContainer[]} containers */
function span(containers) {
  const spans = containers.map(({ recommended }) => recommended?.seconds ?? 0);
  const least = Math.min(...spans);
  const isSame = duration(least) === duration(Math.max(...spans));
  return least > 0 && `The samples span ${isSame ? '' : 'at least '}${duration(least)}. `;
}

/** @param {() => void} reload */
function limitsSwitch(reload) {
  const checked = here().options.limits === 'lower';
  const onchange = () => {
    keepOption('limits', box.checked ? 'lower' : undefined);
    reload();
  };
  const box = h('input', { type: 'checkbox', 'data-key': 'limits', checked, onchange });
  return h('label', {}, box, ' Also lower or add memory limits');
}

/**
 * @param {Workload} workload
 * @returns {Child}
 */
function yaml({ namespace, kind, name, containers, patch, podSpec }) {
  const text = h('pre', { tabindex: 0, role: 'group', 'aria-label': 'The recommendation as YAML' }, patch ?? podSpec);
  const box = h('div', { class: 'yaml' }, text, copyButton(text, 'Copy YAML'));
  if (podSpec)
    return [
      box,
      h('p', {}, `Put these values into the manifest of the ${kind === 'StaticPod' ? 'static pod' : kind}.`),
    ];
  if (!patch) return '';
  const injected = containers.length > 1 && 'Remove any container that a webhook injects. ';
  const command = kubectl('-n', namespace, 'patch', kind.toLowerCase(), name, '--patch-file', 'patch.yaml');
  return [box, h('p', {}, injected, 'Save it as patch.yaml, and run:'), command];
}

/**
 * @param {WorkloadContainer} container
 * @param {boolean} isNamed
 */
function rows(container, isNamed) {
  /**
   * @param {Metric} metric
   * @param {'requests' | 'limits'} side
   */
  const row = (metric, side) => {
    const current = container[side]?.[metric];
    const advice = container.recommended?.[side]?.[metric];
    if (!advice) return '';
    return h(
      'tr',
      {},
      h('th', { scope: 'row' }, `${metrics[metric].title} ${side.slice(0, -1)}`),
      h('td', { class: 'number' }, amount(metric, current)),
      h(
        'td',
        { class: advice === current ? 'number soft' : 'number' },
        advice === current ? 'unchanged' : amount(metric, advice),
      ),
    );
  };
  const name = isNamed && h('tr', {}, h('th', { scope: 'rowgroup', colspan: 3 }, `Container ${container.name}`));
  return h(
    'tbody',
    {},
    name,
    row('cpu', 'requests'),
    row('cpu', 'limits'),
    row('memory', 'requests'),
    row('memory', 'limits'),
  );
}
