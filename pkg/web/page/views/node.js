// One node: its problems, its usage by pod, its requests, its volumes, its events and, if it is gone, how it ended.
import { AlertHistory } from '../alerthistory.js';
import { debug, node as own, ownFailure } from '../api.js';
import { Breakdown } from '../breakdown.js';
import { Chart } from '../chart.js';
import { ofInterfaces, ofNode } from '../collected.js';
import { allAnswered, merge } from '../coverage.js';
import { h } from '../dom.js';
import { History, newest, pressures } from '../history.js';
import { Problems } from '../problems.js';
import { points } from '../rankingrequest.js';
import { wholeRange } from '../retention.js';
import { day, here } from '../state.js';
import { Timeline } from '../timeline.js';
import { bytesPerSecond, moment, percent } from '../units.js';
import { Volumes } from '../volumes.js';
import { problemList } from './debug.js';
import { NodeRequests } from './noderequests.js';

// optional turns the failure of a query that only adds detail into {}.
const optional = query => query.catch(error => ownFailure(error) && {});

export class NodeView {
  constructor(page, name) {
    Object.assign(this, { page, name, pages: own ? [] : ['nodes', name], path: `node/${encodeURIComponent(name)}` });
    this.history = new History(page.state.time, points, response => response.nodes.map(node => [node.name, node.metrics]));
    this.breakdown = new Breakdown(page, { of: 'pods', filter: { node: name } });
    this.timeline = new Timeline(page, { node: name });
    this.pressure = new Chart(page, 'Pressure: time in which work waited', percent);
    this.network = new Chart(page, 'Network', bytesPerSecond);
    this.disks = ofNode(page, name);
    this.drops = ofInterfaces(page, name);
    this.requests = new NodeRequests(page, name);
    this.problems = new Problems(page, { node: name });
    this.alerts = new AlertHistory(page, { node: name }, { about: 'the node itself' });
    this.volumes = new Volumes(page, { node: name });
    this.agentProblems = h('div');
    this.kind = h('span', {}, 'node', debug ? [', ', h('a', { href: page.link('debug', ...this.pages) }, 'its debug pages')] : '');
    this.goneMark = h('span', { hidden: true }, 'node, gone from the cluster');
    this.fate = h('p', { class: 'fate', hidden: true });
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, this.kind, this.goneMark)), this.fate, this.agentProblems, this.problems.element,
      this.breakdown.withAlerts(this.alerts.element), this.requests.element, this.volumes.element, this.timeline.element, h('div', { class: 'pair' }, this.pressure.element, this.network.element), this.disks.element, this.drops.element);
  }

  async update(report) {
    const { breakdown, timeline } = this;
    await Promise.all([this.updateHistory(report).then(() => this.updateStatus(report)), breakdown.update(report), timeline.update(report), this.disks.update(),
      this.problems.update(report), this.alerts.update(), this.volumes.update(report), this.requests.update(report), this.drops.update()]);
    breakdown.mark(timeline.marks);
    this.disks.mark(timeline.marks);
    this.drops.mark(timeline.marks);
    this.showRates();
  }

  async updateHistory(report) {
    const { page, name, history } = this;
    if (!history.due) return;
    const metrics = ['measured', 'cpu', 'memory', ...Object.keys(pressures), 'networkRx', 'networkTx'];
    const response = await history.update(parameters => page.get(this.path, { ...parameters, metrics }));
    report('charts', history.coverage);
    const allocatable = history.series.get(name)?.cpu && response.nodes[0]?.allocatable; // an empty chart has no scale for it
    const extras = metric => ({ levels: allocatable ? [{ label: 'allocatable', value: allocatable[metric] }] : [],
      lines: [{ label: 'whole node', color: 'text', values: history.values(name, metric), history }] });
    this.breakdown.overlay({ cpu: extras('cpu'), memory: extras('memory') });
  }

  // updateStatus finds out whether the node is running, missing or gone.
  async updateStatus(report) {
    const { page } = this;
    // Only a node that is gone has history, but no current values to query.
    const latest = await page.get(this.path, { latest: true }).catch(error => error.status === 404 ? null : error.coverage ? { nodes: [], coverage: error.coverage } : Promise.reject(error));
    if (!page.state.time.start) report('current values', latest?.coverage ?? merge([]));
    const status = !latest ? 'gone' : latest.nodes.length || allAnswered(latest.coverage) ? 'running' : 'missing';
    this.goneMark.hidden = Boolean(latest);
    this.kind.hidden = !latest;
    if (debug && latest) this.updateProblems();
    if (status === 'running') this.fate.hidden = true;
    else if (status !== this.status) await this.showFate(status);
    this.status = status;
  }

  // updateProblems shows the problems that the node's agent reports. It ignores
  // errors, because the coverage already shows an unreachable node.
  async updateProblems() {
    const { problems } = await this.page.getDebug([...this.pages, ''].map(encodeURIComponent).join('/')).catch(() => ({}));
    this.agentProblems.replaceChildren(problemList(problems ?? []));
  }

  // showFate describes the end of a node that is gone or missing, and links to
  // its last minutes. It goes there if the user chose no time range, and the
  // default one has no samples of a node that is gone.
  async showFate(status) {
    const { page, name } = this, search = { node: name, window: wholeRange().seconds + day }; // The range is rounded down.
    const [{ events = [] }, { items = [] }] = await Promise.all([
      optional(page.get('event', { ...search, type: ['node_lost', 'node_ready', 'node_deleted', 'node_added'] })), optional(page.get('top/nodes', search))]);
    // Events are newest first. Those before the node last came up do not matter.
    const up = events.findIndex(({ type }) => type === 'node_ready' || type === 'node_added');
    const when = type => events.slice(0, up < 0 ? undefined : up).find(event => event.type === type)?.time;
    const lost = when('node_lost'), deleted = when('node_deleted'), last = items[0]?.last;
    const end = last ?? lost ?? deleted, link = end && page.linkAt(end, 'node', name);
    if (link && status === 'gone' && !/[?&](range|start)=/.test(location.hash) && Number.isNaN(newest(this.history.values(name, 'memory')))) {
      location.replace(link);
      return;
    }
    const story = [lost && `lost at ${moment(lost, true)}`, deleted && `deleted at ${moment(deleted, true)}`].filter(Boolean).join(' and ');
    this.fate.replaceChildren(h('b', {}, story ? `This node was ${story}.` : status === 'gone' ? 'This node has left the cluster.' : 'The node has no current values.'),
      last ? ` Its last sample is from ${moment(last, true)}. ` : ' ',
      link && here().time.at !== end ? h('a', { href: link }, 'Show its last minutes') : '');
    this.fate.hidden = false;
  }

  showRates() {
    const { history, name, timeline: { marks } } = this;
    this.pressure.show({ history, marks, lines: Object.entries(pressures).map(([metric, label], i) => ({ label, color: `line${i + 1}`, values: history.rate(name, metric).map(rate => rate / 1e6) })) });
    this.pressure.element.hidden = this.pressure.empty && history.coverage.complete; // not all kernels report it
    this.network.show({ history, marks, lines: [['networkRx', 'received'], ['networkTx', 'sent']].map(([metric, label], i) => ({ label, color: `line${i + 1}`, values: history.networkRate(name, metric) })) });
  }
}
