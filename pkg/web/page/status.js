// @ts-check
// The status line, which tells whether the data of a view can be trusted, and why not.
import { debug, now, server } from './api.js';
import { absent, isNode, merge, outcome, stale, unkept, withGaps } from './coverage.js';
import { h, replace } from './dom.js';
import { lateStart } from './retention.js';
import { count, duration, inPageZone, moment } from './units.js';

/**
 * The coverage of all parts of a view. Its lists are never absent.
 * @typedef {Required<Omit<Coverage, 'notListed'>> & Pick<Coverage, 'notListed'>} Merged
 */

/** @typedef {(name: string) => HTMLElement} NodeLink */

/** The number of node names that fit in the line. */
const named = 6;

/** @type {Record<string, string>} */
const causes = {
  no_copy: 'it was not copied',
  holders_gone: 'the nodes with its copies are gone',
  wrong_clock: 'its clock was wrong',
  power_loss: 'the node lost power before it was on disk',
  no_room: 'there was no room for its copies',
  expired: 'it expired under a shorter retention',
  no_agent: 'the kubelet is read directly, and only recent samples are kept',
};

/** The coverage of a part whose query had no result. */
export const failedPart = { expected: 0, asked: 0, answered: 0, missing: [], complete: false, failed: true };

const box = /** @type {HTMLElement} */ (document.getElementById('coverage'));

/**
 * Shows a text, for a view without coverage.
 * @param {string} text
 * @param {string} [verdict] complete, partial, incomplete or empty
 */
export function showText(text, verdict = '') {
  box.className = verdict;
  box.replaceChildren(h('p', {}, h('b', {}, text)));
}

/** @param {number | undefined} answeredAt the time of the last response, in Unix seconds */
export function showOffline(answeredAt) {
  const age = answeredAt ? ` The data is from ${moment(answeredAt, true)}, ${duration(now() - answeredAt)} ago.` : '';
  showText(`The ${server} does not respond.${age}`, 'offline');
}

/** @param {string[]} problems those of a debug page */
export function showVerdict(problems) {
  const text = problems.length ? count(problems.length, 'problem') : 'No problem';
  showText(`${text}, ${moment(now(), true)}`, problems.length ? 'incomplete' : 'complete');
}

/**
 * @param {Time} time
 * @returns {{text: string, isBefore: boolean}} a phrase on where the history begins, or '' if the range is within it.
 *   isBefore is set if the whole range precedes the history.
 */
export function beginning(time) {
  const oldest = lateStart(time) ?? 0;
  return { text: oldest ? `the history begins at ${moment(oldest)}` : '', isBefore: (time.end ?? Infinity) <= oldest };
}

/**
 * Shows the coverage of a view.
 * @param {Page} page
 * @param {Map<string, Parameters<Reporter>[1]>} parts the coverage of each kind of data, by its name
 * @param {number} asOf the time of the newest data, in Unix seconds
 * @param {number} warnings the number of warnings in the view
 */
export function showCoverage(page, parts, asOf, warnings) {
  const coverage = /** @type {Merged} */ (merge([...parts.values()]));
  const hasFailed = [...parts.values()].some(part => part.failed);
  const begins = beginning(page.state.time);
  /** @type {NodeLink} */
  const link = name => h('a', { href: page.link('node', name) }, name);

  let [verdict, text] = judge(coverage);
  if (hasFailed && verdict !== 'incomplete') [verdict, text] = ['incomplete', 'A query failed'];
  else if (begins.isBefore && verdict === 'complete') [verdict, text] = ['partial', 'Nothing is known about this time'];
  else if (warnings && verdict === 'complete')
    [verdict, text] = ['partial', `This view has ${count(warnings, 'warning')}`];

  // Current values may be complete while the history is not, or the reverse.
  const affected = [...parts].filter(([, part]) => part.failed || absent(part)).map(([name]) => name);
  const facts = [
    begins.text,
    coverage.leftOut.join('; '),
    coverage.fromCopies > 0 && `${count(coverage.fromCopies, 'node')} from copies`,
    ...missingFacts(coverage, link),
    ...otherFacts(coverage, link).filter(fact => fact !== text.toLowerCase()),
    affected.length > 0 && affected.length < parts.size && `affects: ${affected.join(', ')}`,
  ].filter(Boolean);
  const why = reasons(coverage, link).filter(Boolean);
  const open = box.querySelector('details')?.open;
  box.className = verdict;
  replace(
    box,
    h(
      'p',
      {},
      h('b', {}, `${text}, ${moment(asOf, true)}`),
      facts.map(fact => ['; ', fact]),
    ),
    why.length > 0 && h('details', { open }, h('summary', {}, 'Why'), why),
  );
}

/** @param {Merged} coverage */
const silent = coverage => coverage.behind.length + coverage.behindNotListed;

/**
 * @param {Merged} coverage
 * @returns {[string, string]} the class and the text for its worst shortcoming
 */
function judge(coverage) {
  const lost = count(coverage.lostNodes, 'node');
  if (absent(coverage)) return ['incomplete', `The data of ${count(absent(coverage), 'node')} is missing`];
  if (unkept(coverage)) return ['incomplete', `Only the recent history of ${lost} is kept`];
  if (coverage.lostNodes) return ['incomplete', `Some history of ${lost} is lost`];
  if (coverage.unwatched.length) return ['incomplete', 'The states of objects are incomplete'];
  if (withGaps(coverage) || silent(coverage)) return ['partial', 'Some samples are missing'];
  if (stale(coverage)) return ['old', `The values of ${count(stale(coverage), 'node')} are late`];
  if (!coverage.expected && coverage.leftOut.length) return ['complete', 'Nothing to show'];
  return ['complete', "The nodes' data is complete"];
}

/**
 * If the user may not see the names of nodes, an outcome has only a count.
 * @param {Merged} coverage
 */
function byOutcome({ missing, notListed = {} }) {
  const groups = Map.groupBy(missing, entry => String(entry.outcome));
  const names = new Set([...groups.keys(), ...Object.keys(notListed)]);
  return [...names].map(name => ({ name, entries: groups.get(name) ?? [], unlisted: notListed[name] ?? 0 }));
}

/**
 * @param {Merged} coverage
 * @param {NodeLink} link
 * @returns {Child[]} a phrase for each reason why nodes are missing
 */
function missingFacts(coverage, link) {
  const groups = byOutcome(coverage).filter(({ name }) => name !== 'stale');
  return groups.map(({ name, entries, unlisted }) => {
    const shown = entries.slice(0, Math.max(1, Math.floor(named / groups.length)));
    const more = entries.length + unlisted - shown.length;
    const rest = shown.length ? ` and ${count(more, 'other')}` : count(more, 'node');
    return [`${outcome(name)}: `, shown.map((entry, i) => [i > 0 && ', ', link(entry.node)]), more > 0 && rest];
  });
}

/**
 * @param {Merged} coverage
 * @param {NodeLink} link
 * @returns {Child[]}
 */
function otherFacts(coverage, link) {
  const [first] = coverage.lost;
  const more = coverage.lost.length + coverage.lostNotListed - 1;
  const label = unkept(coverage) ? 'no samples: ' : 'lost: ';
  return [
    first && [label, lostPeriod(first, link), more > 0 && ` and ${count(more, 'other period')}`],
    !first && coverage.lostNodes > 0 && absent(coverage) > 0 && `lost history of ${count(coverage.lostNodes, 'node')}`,
    silent(coverage) > 0 && `${count(silent(coverage), 'kubelet')} silent`,
    withGaps(coverage) > 0 && `gaps in the history of ${count(withGaps(coverage), 'node')}`,
    coverage.unwatched.length > 0 && 'the states of objects are incomplete',
  ];
}

/** @param {{from: number, to: number}} period */
const fromTo = ({ from, to }) => ` from ${moment(from, true)} to ${moment(to, true)}`;

/**
 * @param {Schemas['Lost']} lost
 * @param {NodeLink} link
 */
const lostPeriod = (lost, link) => [isNode(lost.node) ? link(lost.node) : lost.node, fromTo(lost)];

/**
 * Joins the overlapping periods of different kinds that have the same reason, such as an outage of the API server.
 * @param {Merged['unwatched']} periods
 */
function joinKinds(periods) {
  /** @type {Merged['unwatched']} */
  const joined = [];
  for (const period of periods) {
    const same = joined.find(({ kind, why, from, to }) => {
      const areKinds = kind && period.kind && kind !== period.kind;
      const overlap = period.from <= to && from <= period.to;
      return areKinds && overlap && why === period.why;
    });
    if (!same) {
      joined.push({ ...period });
      continue;
    }
    same.kind += `, ${period.kind}`;
    same.from = Math.min(same.from, period.from);
    same.to = Math.max(same.to, period.to);
  }
  return joined;
}

/**
 * @param {string} title
 * @param {Child[]} items
 * @param {number} unlisted
 * @returns {Child}
 */
function list(title, items, unlisted) {
  if (!items.length) return '';
  const all = unlisted ? [...items, `and ${unlisted} more`] : items;
  return [
    h('h2', {}, title),
    h(
      'ul',
      {},
      all.map(item => h('li', {}, item)),
    ),
  ];
}

/**
 * @param {Merged} coverage
 * @param {NodeLink} link
 * @returns {Child[]} the details of all that is missing
 */
function reasons(coverage, link) {
  /** @param {Schemas['Missing']} entry */
  const node = entry => [
    link(entry.node),
    entry.ageSeconds ? `, ${duration(entry.ageSeconds)} old` : '',
    entry.copyUntil ? `, shown from a copy until ${moment(entry.copyUntil, true)}` : '',
    entry.error ? `: ${inPageZone(entry.error)}` : '',
  ];
  const lost = coverage.lost.map(one => [
    lostPeriod(one, link),
    `: ${inPageZone(one.error ?? causes[one.why] ?? one.why)}`,
  ]);
  const unwatched = joinKinds(coverage.unwatched).map(period => {
    const nodes = period.node ? link(period.node) : 'Some nodes';
    return [period.kind ? `Kind ${period.kind}` : nodes, fromTo(period), `: ${inPageZone(period.why)}`];
  });
  const unsupported = coverage.unsupported.map(({ node: name, reason }) => `${name}: ${reason}`);
  const available = 'Each node keeps its own history. Data without a copy will appear when the node responds.';
  const details = !debug && ' The debug pages have details: use kubectl port-forward with port 9811 of an aggregator.';
  const whyLost = unkept(coverage)
    ? 'A kubelet that is read directly has samples only from the start of Rollcall until its node is deleted.'
    : 'Lost history was sampled, but no node stores it any longer.';
  const uncounted = `Nodes that left the cluster before ${moment(coverage.knownSince)} are not counted.`;
  return [
    ...byOutcome(coverage).map(({ name, entries, unlisted }) => list(outcome(name), entries.map(node), unlisted)),
    absent(coverage) > 0 && h('p', {}, available, details),
    list(unkept(coverage) ? 'History that was not kept' : 'Lost history', lost, coverage.lostNotListed),
    coverage.lostNodes > 0 && h('p', {}, whyLost),
    list('Periods with incomplete states', unwatched, coverage.unwatchedNotListed),
    !coverage.complete && coverage.knownSince > 0 && h('p', {}, uncounted),
    list('Kubelets without new samples', coverage.behind.map(node), coverage.behindNotListed),
    list('Nodes with gaps in their history', coverage.gaps.map(node), coverage.gapsNotListed),
    list('Nodes that cannot run the agent', unsupported, coverage.unsupportedNotListed),
  ];
}
