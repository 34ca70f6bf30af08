// Coverage: which nodes and periods the data on the screen lacks, and why. Only this file
// and status.js turn a coverage into words.
import { count, duration, moment } from './units.js';

const outcomes = {
  stale: 'old values', no_samples: 'no samples', timeout: 'no answer in time', refused: 'refused', truncated: 'truncated response',
  unauthorized: 'certificate not accepted', version_skew: 'incompatible version', not_in_roster: 'agent never reported',
  dead: 'agent is dead', over_budget: 'response too large', canceled: 'canceled',
};

// unkept reports whether all listed lost periods are of nodes without an agent.
// Nothing has failed then, so the texts avoid the word "lost".
/** @param {Coverage} coverage */
export const unkept = ({ lost = [] }) => lost.length > 0 && lost.every(({ why }) => why === 'no_agent');

export const outcome = name => outcomes[name] ?? name;

const total = counts => Object.values(counts ?? {}).reduce((sum, n) => sum + n, 0);
// lacking counts the missing nodes. stale counts those of them whose old values
// are shown, which lasts three slots. absent counts the others.
const lacking = coverage => coverage.missing.length + total(coverage.notListed);
/** @param {Coverage} coverage */
export const stale = ({ missing, notListed }) => missing.filter(entry => entry.outcome === 'stale').length + (notListed?.stale ?? 0);
export const absent = coverage => lacking(coverage) - stale(coverage);

/**
 * @param {Coverage} coverage
 * @param {number} named the nodes whose names are known, missing or not
 * @returns {number} the other missing nodes, which the coverage only counts
 */
export const unnamedMissing = ({ expected, notListed }, named) => Math.max(0, Math.min(total(notListed), expected - named));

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
/** @returns {Coverage} */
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
    gaps: union(every('gaps')), gapsNotListed: most('gapsNotListed'), gapPeriods: every('gapPeriods'),
    unsupported: union(every('unsupported')), unsupportedNotListed: most('unsupportedNotListed'),
  };
}

// withGaps counts the nodes that responded, but lack samples within the range.
/** @param {Coverage} coverage */
export const withGaps = ({ gaps = [], gapsNotListed = 0 }) => gaps.length + gapsNotListed;

// since returns the coverage without the lost periods that end before a time.
export function since(coverage, time) {
  if (!coverage.lost || coverage.lostNotListed) return coverage;
  return { ...coverage, lost: coverage.lost.filter(({ to }) => to > time), lostNodes: 0 }; // merge counts the nodes again
}

// overlaps reports whether one of some periods overlaps the time from..to.
const overlaps = (periods = [], from, to) => periods.some(period => period.from < to && period.to > from);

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
export const noEvents = (coverage, filtered) => coverage.knownSince
  ? `No events${filtered ? ' of this type' : ''} are known in this time range. Their history begins at ${moment(coverage.knownSince)}.` : `No events${filtered ? ' of this type' : ''} ${coverage.complete ? 'were recorded in this time range.'
  : `are known in this time range, but ${allAnswered(coverage) ? 'its record is incomplete' : 'nodes are missing'}.`}`;

// noProblems explains an empty list of problems. skipped is set if some checks
// could not be made. when is "now" or a phrase with a time.
export const noProblems = (coverage, skipped, when) => coverage.complete && !skipped ? `No problems found ${when}.`
  : `The check is incomplete. No problems found ${when}${allAnswered(coverage) ? ' in what could be checked' : ' on the nodes that answered'}.`;

// without names what a sum lacks in the time from..to, or returns ''.
export function without(coverage, from, to) {
  const nodes = lacking(coverage) - coverage.missing.filter(({ copyUntil }) => copyUntil >= to).length;
  if (nodes) return `without ${count(nodes, 'missing node')}`;
  if (coverage.lostNotListed || overlaps(coverage.lost, from, to)) return `some history ${unkept(coverage) ? 'was not kept' : 'is lost'}`;
  return overlaps(coverage.gapPeriods, from, to) ? 'some samples are missing' : '';
}

// noNode is the subject of a statement that holds for no node.
export const noNode = coverage => allAnswered(coverage) ? 'No node' : 'No node that answered';

// unsearched warns that a search did not reach all nodes, or returns ''.
export const unsearched = coverage => coverage.complete ? '' : `Not searched: ${count(lacking(coverage), 'missing node')}`;
