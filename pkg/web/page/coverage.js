// Coverage: which nodes the data on the screen lacks, and why. Only this file
// turns a coverage into words.
import { debug, now } from './api.js';
import { h } from './dom.js';
import { count, duration, moment } from './units.js';

const outcomes = {
  stale: 'old values', no_samples: 'no samples', timeout: 'no answer in time', refused: 'refused', truncated: 'truncated response',
  unauthorized: 'certificate not accepted', version_skew: 'incompatible version', not_in_roster: 'agent never reported',
  dead: 'agent is dead', over_budget: 'response too large', canceled: 'canceled',
};

export const outcome = name => outcomes[name] ?? name;

const total = counts => Object.values(counts ?? {}).reduce((sum, n) => sum + n, 0);
// lacking counts the missing nodes. stale counts those of them whose old values
// are shown, which lasts three slots. absent counts the others.
const lacking = coverage => coverage.missing.length + total(coverage.notListed);
const stale = ({ missing, notListed }) => missing.filter(entry => entry.outcome === 'stale').length + (notListed?.stale ?? 0);
const absent = coverage => lacking(coverage) - stale(coverage);

// union returns one entry for each node, sorted by name. It prefers the first
// entry that is not stale.
const union = entries => [...Map.groupBy(entries, entry => entry.node).values()]
  .map(same => same.find(entry => entry.outcome !== 'stale') ?? same[0]).sort((a, b) => a.node < b.node ? -1 : 1);

// merge returns the coverage of the data of several responses: a node is
// missing if any of them lacks it. Nodes without names cannot be matched, so
// the coverage that lacks the most nodes then stands for all.
export function merge(all) {
  const every = list => all.flatMap(coverage => coverage[list] ?? []), most = number => all.reduce((top, coverage) => Math.max(top, coverage[number] ?? 0), 0);
  const { missing, notListed } = all.some(coverage => coverage.notListed)
    ? all.toSorted((a, b) => absent(b) - absent(a) || lacking(b) - lacking(a))[0] : { missing: union(every('missing')) };
  const lost = lacking({ missing, notListed }), expected = Math.max(most('expected'), lost);
  return {
    expected, answered: expected - lost, complete: !lost, missing, notListed, leftOut: [...new Set(every('leftOut'))],
    behind: union(every('behind')), behindNotListed: most('behindNotListed'),
    gaps: union(every('gaps')), gapsNotListed: most('gapsNotListed'),
    unsupported: union(every('unsupported')), unsupportedNotListed: most('unsupportedNotListed'),
  };
}

// withGaps counts the nodes that responded, but lack samples within the range.
export const withGaps = ({ gaps = [], gapsNotListed = 0 }) => gaps.length + gapsNotListed;

// returned reports whether a node that was missing before has responded since.
export const returned = (before, since) => lacking(before) > lacking(since)
  || before.missing.some(({ node }) => !since.notListed && !since.missing.some(entry => entry.node === node));

// counted is like count, for things that only the nodes report. It never
// claims that there are none while nodes are missing.
export function counted(number, noun, coverage) {
  if (number || coverage.complete) return count(number, noun) + (absent(coverage) ? ', not counting missing nodes' : '');
  return `${noun[0].toUpperCase()}${noun.slice(1)}s are unknown while ${coverage.expected === 1 ? 'the node is' : 'nodes are'} missing`;
}

// noSamples explains an empty chart.
export const noSamples = coverage => coverage.complete ? 'No samples in this time range' : 'Unknown while nodes are missing';

// summed names the nodes in a sum over all nodes.
export const summed = ({ complete, answered, expected }) => complete ? 'all nodes' : `the ${answered.toLocaleString('en')} of ${count(expected, 'node')} that answered`;

// without names the nodes that a sum over pods lacks, or returns ''.
export const without = coverage => coverage.complete ? '' : `without ${count(lacking(coverage), 'node')} that may run its pods`;

// noNode is the subject of a statement that holds for no node.
export const noNode = coverage => coverage.complete ? 'No node' : 'No node that answered';

// unsearched warns that a search did not reach all nodes, or returns ''.
export const unsearched = coverage => coverage.complete ? '' : `Not searched: ${count(lacking(coverage), 'missing node')}`;

const named = 6; // number of node names that fit in the line

// showCoverage renders the status line in box. parts maps the name of each kind
// of data on the screen to its coverage. link(node) returns the URL of a node's
// view.
export function showCoverage(box, parts, time, link) {
  const coverage = merge([...parts.values()]), { missing, behind, unsupported, notListed = {}, leftOut } = coverage;
  const open = box.querySelector('details')?.open; // keep it open across refreshes
  // If the user may not see node names, the coverage has only counts.
  const groups = [...Map.groupBy(missing, entry => entry.outcome)];
  for (const name of Object.keys(notListed)) if (!missing.some(entry => entry.outcome === name)) groups.push([name, []]);
  const silent = behind.length + coverage.behindNotListed;
  const size = (name, entries) => entries.length + (notListed[name] ?? 0);
  const gone = absent(coverage), old = stale(coverage);
  box.className = gone ? 'incomplete' : old ? 'old' : 'complete';
  const line = h('p', {}, h('b', {}, `${coverage.expected || !leftOut.length ? verdict(coverage.expected, gone, old) : 'Nothing to show'}, ${moment(time, true)}`), leftOut.length ? h('span', {}, leftOut.join('; ')) : '');
  if (coverage.complete && !silent && !withGaps(coverage) && !unsupported.length) {
    box.replaceChildren(line);
    return;
  }
  const node = name => h('a', { href: link(name) }, name);
  const room = Math.max(1, Math.floor(named / groups.length));
  for (const [name, entries] of groups) {
    if (name === 'stale') continue;
    const more = size(name, entries) - Math.min(room, entries.length);
    line.append(h('span', {}, `${outcome(name)}: `, entries.slice(0, room).map((entry, i) => [i ? ', ' : '', node(entry.node)]), more > 0 ? entries.length ? ` and ${count(more, 'other')}` : count(more, 'node') : ''));
  }
  // Current values may be complete while the history is not, or the reverse.
  const affected = [...parts].filter(([, part]) => absent(part)).map(([name]) => name);
  if (gone && affected.length < parts.size) line.append(h('span', {}, `affects: ${affected.join(', ')}`));
  if (silent) line.append(h('span', {}, `${count(silent, 'kubelet')} silent`));
  if (withGaps(coverage)) line.append(h('span', {}, `gaps in the history of ${count(withGaps(coverage), 'node')}`));
  const entry = ({ node: name, error, ageSeconds }) => h('li', {}, node(name), ageSeconds ? `, ${duration(ageSeconds)} old` : '', error ? `: ${error}` : '');
  const section = (title, items, more) => items.length ? [h('h2', {}, title), h('ul', {}, items, more ? h('li', {}, `and ${more} more`) : '')] : '';
  box.replaceChildren(line, h('details', { open }, h('summary', {}, 'Why'),
    groups.map(([name, entries]) => section(outcome(name), entries.map(entry), notListed[name])),
    gone ? h('p', {}, `Each node keeps its own history. It is available again when the node responds.${debug ? '' : ' The debug pages have details: use kubectl port-forward with port 9811 of an aggregator.'}`) : '',
    section('Kubelets without new samples', behind.map(entry), coverage.behindNotListed),
    section('Nodes with gaps in their history', coverage.gaps.map(entry), coverage.gapsNotListed),
    section('Nodes that cannot run the agent', unsupported.map(({ node: name, reason }) => h('li', {}, `${name}: ${reason}`)), coverage.unsupportedNotListed)));
}

// showVerdict renders the number of problems of a debug page in box.
export function showVerdict(box, problems) {
  box.className = problems.length ? 'incomplete' : 'complete';
  box.replaceChildren(h('p', {}, h('b', {}, `${problems.length ? count(problems.length, 'problem') : 'No problem'}, ${moment(now(), true)}`)));
}

function verdict(expected, gone, old) {
  if (expected === 0) return 'No node is expected';
  if (expected === 1) return gone ? 'The node is missing' : old ? 'The node has no new values yet' : 'The node answered';
  if (gone) return `${gone.toLocaleString('en')} of ${count(expected, 'node')} missing`;
  return old ? `${old.toLocaleString('en')} of ${count(expected, 'node')} without new values` : `All ${count(expected, 'node')} answered`;
}
