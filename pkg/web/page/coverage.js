// Coverage: which nodes and periods the data on the screen lacks, and why. Only this file
// turns a coverage into words.
import { debug, now } from './api.js';
import { h } from './dom.js';
import { count, duration, moment } from './units.js';

const outcomes = {
  stale: 'old values', no_samples: 'no samples', timeout: 'no answer in time', refused: 'refused', truncated: 'truncated response',
  unauthorized: 'certificate not accepted', version_skew: 'incompatible version', not_in_roster: 'agent never reported',
  dead: 'agent is dead', over_budget: 'response too large', canceled: 'canceled',
};

const causes = { no_copy: 'it was not copied', holders_gone: 'the nodes with its copies are gone', wrong_clock: 'its clock was wrong', no_room: 'there was no room for its copies', expired: 'it expired under a shorter retention', no_agent: 'the kubelet is read directly, and only recent samples are kept' };

// unkept reports whether all listed lost periods are of nodes without an agent.
// Nothing has failed then, so the texts avoid the word "lost".
export const unkept = ({ lost = [] }) => lost.length > 0 && lost.every(({ why }) => why === 'no_agent');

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

// joinLost sorts lost periods by node and time, and joins those that overlap.
function joinLost(periods) {
  const joined = [];
  for (const period of periods.toSorted((a, b) => a.node === b.node ? a.from - b.from : a.node < b.node ? -1 : 1)) {
    const last = joined.at(-1);
    if (last?.node === period.node && last.why === period.why && period.from <= last.to) last.to = Math.max(last.to, period.to);
    else joined.push({ ...period });
  }
  return joined;
}

// merge returns the coverage of the data of several responses: a node is
// missing if any of them lacks it. Nodes without names cannot be matched, so
// the coverage that lacks the most nodes then stands for all.
export function merge(all) {
  const every = list => all.flatMap(coverage => coverage[list] ?? []), most = number => all.reduce((top, coverage) => Math.max(top, coverage[number] ?? 0), 0);
  const { missing, notListed } = all.some(coverage => coverage.notListed)
    ? all.toSorted((a, b) => absent(b) - absent(a) || lacking(b) - lacking(a))[0] : { missing: union(every('missing')) };
  const failed = lacking({ missing, notListed }), expected = Math.max(most('expected'), failed);
  const lost = joinLost(every('lost')), lostNodes = Math.max(most('lostNodes'), new Set(lost.map(({ node }) => node)).size);
  const unwatched = [...new Map(every('unwatched').map(period => [JSON.stringify(period), period])).values()];
  return {
    expected, answered: expected - failed, complete: !failed && !lostNodes && !unwatched.length, missing, notListed, leftOut: [...new Set(every('leftOut'))],
    lost, lostNodes, lostNotListed: most('lostNotListed'), fromCopies: most('fromCopies'), knownSince: most('knownSince'),
    unwatched, unwatchedNotListed: most('unwatchedNotListed'),
    behind: union(every('behind')), behindNotListed: most('behindNotListed'),
    gaps: union(every('gaps')), gapsNotListed: most('gapsNotListed'),
    unsupported: union(every('unsupported')), unsupportedNotListed: most('unsupportedNotListed'),
  };
}

// withGaps counts the nodes that responded, but lack samples within the range.
export const withGaps = ({ gaps = [], gapsNotListed = 0 }) => gaps.length + gapsNotListed;

// since returns the coverage without the lost periods that end before a time.
export function since(coverage, time) {
  if (!coverage.lost || coverage.lostNotListed) return coverage;
  return { ...coverage, lost: coverage.lost.filter(({ to }) => to > time), lostNodes: 0 }; // merge counts the nodes again
}

// isLost reports whether a listed lost period overlaps the time from..to.
const isLost = ({ lost = [] }, from, to) => lost.some(period => period.from < to && period.to > from);

// isNode reports whether a lost period has a node's name, and not a count such
// as "3 unnamed nodes".
export const isNode = name => !name.includes(' ');

// allAnswered reports whether no node is missing. History may still be lost.
export const allAnswered = coverage => !lacking(coverage);

// whyOld describes a missing node of which the response has values.
export const whyOld = entry => entry.copyUntil ? `${outcome(entry.outcome)}, copy until ${moment(entry.copyUntil, true)}` : `${duration(entry.ageSeconds ?? 0)} old`;

// returned reports whether a node that was missing before has responded since.
export const returned = (before, after) => lacking(before) > lacking(after)
  || before.missing.some(({ node }) => !after.notListed && !after.missing.some(entry => entry.node === node));

// counted is like count, for things that only the nodes report. It never
// claims that there are none while nodes are missing.
export function counted(number, noun, coverage) {
  if (number || coverage.complete) return count(number, noun) + (absent(coverage) && !(coverage.expected === 1 && coverage.missing[0]?.copyUntil) ? ', not counting missing nodes' : '');
  const why = allAnswered(coverage) ? `because ${unkept(coverage) ? 'earlier samples were not kept' : coverage.lostNodes || !coverage.unwatched?.length ? 'history is lost' : 'states were not recorded'}` : `while ${coverage.expected === 1 ? 'the node is' : 'nodes are'} missing`;
  return `${noun[0].toUpperCase()}${noun.slice(1)}s are unknown ${why}`;
}

// noSamples explains an empty chart.
export const noSamples = coverage => coverage.complete ? 'No samples in this time range' : allAnswered(coverage) ? `History of this time range ${unkept(coverage) ? 'was not kept' : 'is lost'}` : 'Unknown while nodes are missing';

// noEvents explains an empty timeline. filtered is set if it omits some types.
export const noEvents = (coverage, filtered) => `No events${filtered ? ' of this type' : ''} ${coverage.complete ? 'were recorded in this time range.'
  : `are known in this time range, but ${allAnswered(coverage) ? 'its record is incomplete' : 'nodes are missing'}.`}`;

// noProblems explains an empty list of problems. skipped is set if some checks
// could not be made.
export const noProblems = (coverage, skipped) => coverage.complete && !skipped ? 'No problems found now.'
  : `No problems found now${allAnswered(coverage) ? ' in what could be checked' : ' on the nodes that answered'}.`;

// without names what a sum lacks in the time from..to, or returns ''.
export function without(coverage, from, to) {
  const nodes = lacking(coverage) - coverage.missing.filter(({ copyUntil }) => copyUntil >= to).length;
  if (nodes) return `without ${count(nodes, 'missing node')}`;
  return coverage.lostNotListed || isLost(coverage, from, to) ? `some history ${unkept(coverage) ? 'was not kept' : 'is lost'}` : '';
}

// noNode is the subject of a statement that holds for no node.
export const noNode = coverage => allAnswered(coverage) ? 'No node' : 'No node that answered';

// unsearched warns that a search did not reach all nodes, or returns ''.
export const unsearched = coverage => coverage.complete ? '' : `Not searched: ${count(lacking(coverage), 'missing node')}`;

const named = 6; // number of node names that fit in the line

// showCoverage renders the status line in box. parts maps the name of each kind
// of data on the screen to its coverage. link(node) returns the URL of a node's
// view.
export function showCoverage(box, parts, time, link) {
  const coverage = merge([...parts.values()]), { missing, behind, unsupported, notListed = {}, leftOut, lost, lostNodes, fromCopies, knownSince, unwatched } = coverage;
  const open = box.querySelector('details')?.open; // keep it open across refreshes
  // If the user may not see node names, the coverage has only counts.
  const groups = [...Map.groupBy(missing, entry => entry.outcome)];
  for (const name of Object.keys(notListed)) if (!missing.some(entry => entry.outcome === name)) groups.push([name, []]);
  const silent = behind.length + coverage.behindNotListed;
  const size = (name, entries) => entries.length + (notListed[name] ?? 0);
  const gone = absent(coverage), old = stale(coverage);
  box.className = gone || lostNodes || unwatched.length ? 'incomplete' : old ? 'old' : 'complete';
  const line = h('p', {}, h('b', {}, `${coverage.expected || !leftOut.length ? verdict(coverage.expected, gone, old, lostNodes, fromCopies, unkept(coverage)) : 'Nothing to show'}, ${moment(time, true)}`), leftOut.length ? h('span', {}, leftOut.join('; ')) : '');
  if (fromCopies) line.append(h('span', {}, coverage.expected === 1 ? 'from a copy' : `${count(fromCopies, 'node')} from copies`));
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
  const period = ({ node: name, from, to }) => [isNode(name) ? node(name) : name, ` from ${moment(from, true)} to ${moment(to, true)}`];
  const periods = lost.length + coverage.lostNotListed;
  if (lost.length) line.append(h('span', {}, unkept(coverage) ? 'no samples: ' : 'lost: ', period(lost[0]), periods > 1 ? ` and ${count(periods - 1, 'other period')}` : ''));
  else if (lostNodes && (gone || old)) line.append(h('span', {}, `lost history of ${count(lostNodes, 'node')}`));
  // Current values may be complete while the history is not, or the reverse.
  const affected = [...parts].filter(([, part]) => absent(part)).map(([name]) => name);
  if (gone && affected.length < parts.size) line.append(h('span', {}, `affects: ${affected.join(', ')}`));
  if (silent) line.append(h('span', {}, `${count(silent, 'kubelet')} silent`));
  if (withGaps(coverage)) line.append(h('span', {}, `gaps in the history of ${count(withGaps(coverage), 'node')}`));
  if (unwatched.length) line.append(h('span', {}, 'the states of objects are incomplete'));
  const entry = ({ node: name, error, ageSeconds, copyUntil }) => h('li', {}, node(name), ageSeconds ? `, ${duration(ageSeconds)} old` : '',
    copyUntil ? `, shown from a copy until ${moment(copyUntil, true)}` : '', error ? `: ${error}` : '');
  const section = (title, items, more) => items.length ? [h('h2', {}, title), h('ul', {}, items, more ? h('li', {}, `and ${more} more`) : '')] : '';
  box.replaceChildren(line, h('details', { open }, h('summary', {}, 'Why'),
    groups.map(([name, entries]) => section(outcome(name), entries.map(entry), notListed[name])),
    gone ? h('p', {}, `Each node keeps its own history. What no copy has is available again when the node responds.${debug ? '' : ' The debug pages have details: use kubectl port-forward with port 9811 of an aggregator.'}`) : '',
    section(unkept(coverage) ? 'History that was not kept' : 'Lost history', lost.map(one => h('li', {}, period(one), `: ${one.error ?? causes[one.why] ?? one.why}`)), coverage.lostNotListed),
    unkept(coverage) ? h('p', {}, 'The samples of a kubelet that is read directly are only in memory. They begin when Rollcall starts, and end when the node is deleted.')
      : lostNodes ? h('p', {}, 'Lost history was sampled, but no node stores it any longer.') : '',
    section('Periods with incomplete states', unwatched.map(({ node: name, kind, from, to, why }) =>
      h('li', {}, kind ? `Kind ${kind}` : name ? node(name) : 'Some nodes', ` from ${moment(from, true)} to ${moment(to, true)}: ${why}`)), coverage.unwatchedNotListed),
    knownSince ? h('p', {}, `Nodes that left the cluster before ${moment(knownSince)} are not counted.`) : '',
    section('Kubelets without new samples', behind.map(entry), coverage.behindNotListed),
    section('Nodes with gaps in their history', coverage.gaps.map(entry), coverage.gapsNotListed),
    section('Nodes that cannot run the agent', unsupported.map(({ node: name, reason }) => h('li', {}, `${name}: ${reason}`)), coverage.unsupportedNotListed)));
}

// showVerdict renders the number of problems of a debug page in box.
export function showVerdict(box, problems) {
  box.className = problems.length ? 'incomplete' : 'complete';
  box.replaceChildren(h('p', {}, h('b', {}, `${problems.length ? count(problems.length, 'problem') : 'No problem'}, ${moment(now(), true)}`)));
}

function verdict(expected, gone, old, lost, copied, short) {
  if (expected === 0) return 'No node is expected';
  if (short && !gone) return expected === 1 ? 'The node has only recent history' : `${lost.toLocaleString('en')} of ${count(expected, 'node')} with only recent history`;
  if (lost && !gone) return expected === 1 ? 'The node has lost history' : `${lost.toLocaleString('en')} of ${count(expected, 'node')} with lost history`;
  if (copied && !gone && !old) return expected === 1 ? 'The history is complete' : `All ${count(expected, 'node')} covered`;
  if (expected === 1) return gone ? 'The node is missing' : old ? 'The node has no new values yet' : 'The node answered';
  if (gone) return `${gone.toLocaleString('en')} of ${count(expected, 'node')} missing`;
  return old ? `${old.toLocaleString('en')} of ${count(expected, 'node')} without new values` : `All ${count(expected, 'node')} answered`;
}
