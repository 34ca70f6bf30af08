// The events of a period: fetching, folding of repetitions, and wording.
import { now, period } from './api.js';
import { merge } from './coverage.js';
import { Retry, resolution } from './history.js';

// limit is the largest number of events in a response.
const limit = 1000;

// overlap is how long after an event it may be recorded, in seconds, plus a
// margin for clock skew. Aggregators have this period in memory.
const overlap = 75;

// interval is the time in which a repeated warning is one event, in seconds. It
// matches state.EventInterval.
const interval = 600;

// nodesPerSecond paces the refreshes of a large cluster.
const nodesPerSecond = 50;

// rare lists the types that frequent events must not displace.
const rare = ['rollout', 'node_lost', 'node_ready', 'node_added', 'node_deleted'];

// A warning's time moves while it repeats, so its interval identifies it.
const identity = ({ time, type, kind, namespace, name, container, reason, message }) =>
  JSON.stringify([type === 'warning' ? Math.floor(time / interval) : time, type, kind, namespace, name, container, reason, message]);

// An EventFeed caches the newest events of a time range. It fetches the range
// once, and then only the new part. unlisted counts the events beyond the limit.
export class EventFeed {
  events = []; // newest first
  unlisted = 0;

  // get(parameters) queries the events. types restricts them, if it is set.
  constructor(time, get, types) { Object.assign(this, { time, get, types, retry: new Retry(time) }); }

  // update fetches what is due, and reports whether it fetched anything.
  async update() {
    const { start, seconds } = this.time, at = Math.floor(now());
    // Unlisted events leave a moving range unseen, so they must be counted again.
    const recount = this.unlisted && !start && at - this.wholeAt > Math.max(interval, seconds / 20);
    if (!this.coverage || this.retry.due || recount) await this.fetchWhole(at);
    else if (!start && at - this.fetchedAt >= Math.max(resolution / 2, this.coverage.expected / nodesPerSecond)) await this.fetchNew(at);
    else return false;
    this.fetchedAt = at;
    return true;
  }

  query(when, types = this.types) { return this.get({ ...when, limit, ...types && { type: types.join(',') } }); }

  async fetchWhole(at) {
    const when = period(this.time);
    const all = await this.query(when), wanted = rare.filter(type => this.types?.includes(type) ?? true);
    const more = all.total > all.events.length && wanted.length ? [await this.query(when, wanted)] : [];
    this.events = [];
    this.add([all, ...more].flatMap(({ events }) => events));
    this.unlisted = all.total > all.events.length ? Math.max(0, all.total - this.events.length) : 0;
    this.coverage = this.earlier = merge([all, ...more].map(({ coverage }) => coverage));
    this.retry.after(this.coverage);
    this.wholeAt = at;
  }

  async fetchNew(at) {
    const first = at - this.time.seconds, { events, total, coverage } = await this.query({ start: Math.max(first, this.fetchedAt - overlap) });
    this.events = this.events.filter(({ time }) => time >= first);
    this.add(events);
    if (total > events.length || this.events.length > 3 * limit) return this.fetchWhole(at);
    this.coverage = merge([coverage, this.earlier]);
    if (coverage.complete || !this.earlier.complete) return;
    // The gap is reported until the retry has fetched the whole range.
    this.earlier = this.coverage;
    this.retry.after(coverage);
  }

  add(events) {
    this.events = [...new Map([...this.events, ...events].map(event => [identity(event), event])).values()].sort((a, b) => b.time - a.time);
  }
}

// byNode reports whether an event is one that hits many pods of a node at once.
export const byNode = ({ type, kind, node, reason }) => Boolean(kind === 'Pod' && node && (type === 'eviction' || ['NodeNotReady', 'Evicted'].includes(reason)));

// foldKey is equal for the repetitions of an event in one object, in the pods of
// one workload, or in those of one node.
export const foldKey = event => rare.includes(event.type) ? identity(event)
  : JSON.stringify([event.type, event.reason, event.kind, byNode(event) ? event.node : [event.namespace, event.workload ?? event.name, event.container]]);

// types has the label of each type, and its rank. If a list is too long, the
// highest ranks are hidden first.
export const types = {
  node_lost: { label: 'Node lost', rank: 0 },
  rollout: { label: 'Rollout', rank: 0 },
  oom_kill: { label: 'OOM kill', rank: 1 },
  eviction: { label: 'Eviction', rank: 1 },
  node_ready: { label: 'Node ready', rank: 2 },
  node_added: { label: 'Node added', rank: 2 },
  node_deleted: { label: 'Node deleted', rank: 2 },
  failure: { label: 'Failure', rank: 3 },
  restart: { label: 'Restart', rank: 3 },
  warning: { label: 'Warning', rank: 4 },
};

// typeOf also accepts a type that a newer server has added.
export const typeOf = ({ type }) => types[type] ?? { label: type, rank: 4 };

// rankOf ranks a node's warnings above those of pods, because they explain why
// it was lost.
export const rankOf = event => event.type === 'warning' && event.kind === 'Node' ? 2 : typeOf(event).rank;

// predicate returns what happened to an event's object, as in "was evicted".
export function predicate({ type, reason }, plural = false) {
  const was = plural ? 'were' : 'was';
  return {
    rollout: 'was rolled out', oom_kill: `ran out of memory and ${was} killed`, restart: 'restarted', failure: 'failed', eviction: `${was} evicted`,
    node_lost: 'stopped being ready', node_ready: 'became ready again', node_added: 'joined the cluster', node_deleted: 'was deleted',
  }[type] ?? `reported ${reason ?? type}`;
}

// reasons has plain words for Kubernetes' reasons, or '' if they add nothing.
const reasons = new Map(Object.entries({
  OOMKilled: '', Error: '', Evicted: '', KubeletReady: '', NodeStatusUnknown: 'its kubelet stopped reporting', DeletionByTaintManager: 'because of a taint on the node',
  EvictionByEvictionAPI: 'on request, as in a drain', PreemptionByScheduler: 'to make room for a pod of higher priority', TerminationByKubelet: 'by the kubelet',
}));

// facts returns the details that the predicate does not imply, or ''.
export const facts = ({ type, reason, detail }) =>
  [type === 'warning' ? '' : reasons.get(reason) ?? reason, detail].filter(Boolean).join(', ');

/** @param {ObjectRef} object */
export const fullName = ({ namespace, name }) => namespace ? `${namespace}/${name}` : name;

/**
 * @param {{namespace?: string, workload?: ObjectRef}} object
 * @returns {string[]} the path of the view of its workload
 */
export const workloadPath = ({ namespace, workload }) => ['workload', namespace, workload.kind, workload.name];

// pathOf returns the path of the view that is closest to the object of an event
// or a problem, or null.
export function pathOf(object) {
  const { kind, namespace, name, workload } = object;
  if (kind === 'Pod') return ['pod', namespace, name];
  if (kind === 'Node') return ['node', name];
  if (['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob'].includes(kind) && !workload) return ['workload', namespace, kind, name];
  return workload ? workloadPath(object) : namespace ? ['ns', namespace] : null;
}
