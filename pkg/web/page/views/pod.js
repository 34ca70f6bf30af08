// One pod: its state, its containers over time, and what happened to them.
import { AlertHistory } from '../alerthistory.js';
import { states } from '../api.js';
import { Chart } from '../chart.js';
import { ofPod } from '../collected.js';
import { podCommands } from '../commands.js';
import { h, replace } from '../dom.js';
import { MemoryGrowth, growsBy } from '../growth.js';
import { History, newest, pressures, quantile, resolution } from '../history.js';
import { Problems } from '../problems.js';
import { saveRanking } from '../ranking.js';
import { theLast, wholeRange } from '../retention.js';
import { write } from '../state.js';
import { Table } from '../table.js';
import { Timeline } from '../timeline.js';
import { brief, bytes, bytesPerSecond, cores, count, duration, moment, percent } from '../units.js';
import { Volumes } from '../volumes.js';

const colors = 6; // line1 to line6 in the style sheet

// maxPoints is a little less than the steps that a response may have.
const maxPoints = 49_000;

// silence is the number of slots without a sample after which a pod counts as gone.
const silence = 4;

// endings explains Kubernetes' reasons for the end of a pod.
const endings = {
  Completed: 'it ran to completion',
  Deleted: 'it was deleted',
  Evicted: 'it was evicted',
  DeadlineExceeded: 'it ran longer than its deadline',
  DeletionByPodGC: 'it was deleted because its node was gone',
  DeletionByTaintManager: 'it was evicted because of a taint on its node, as when the node is not ready',
  EvictionByEvictionAPI: 'it was evicted on request, as when a node is drained',
  PreemptionByScheduler: 'it was preempted for a pod of higher priority',
  TerminationByKubelet: 'its kubelet ended it, as when the node is short of resources or shuts down',
};

export class PodView {
  constructor(page, namespace, name) {
    Object.assign(this, { page, namespace, name });
    this.path = `pod/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
    const { time } = page.state;
    // Fetch every slot if a response can hold them, because the peak and the
    // 95th percentile must cover all samples.
    this.containers = new History(time, maxPoints, response => response.pods.flatMap(pod => pod.containers)
      .map(container => [container.name, container.metrics, container.starts]));
    this.pod = new History(time, 300, response => response.pods.map(pod => [pod.name, pod.metrics ?? []]));
    this.ends = new Map(); // terminations, collected because a refresh returns only the new ones
    this.timeline = new Timeline(page, { namespace, pod: name });
    this.cpu = new Chart(page, 'CPU', cores);
    this.memory = new Chart(page, 'Memory', bytes);
    this.pressure = new Chart(page, 'Pressure: time in which work waited', percent);
    this.network = new Chart(page, 'Network', bytesPerSecond);
    this.collected = ofPod(page, namespace, name);
    this.problems = new Problems(page, { namespace, pod: name });
    this.alerts = new AlertHistory(page, { namespace }, { about: 'this pod, or any volumes below,',
      belongs: labels => labels.pod === name || this.volumes.volumes.some(volume => volume.name === labels.persistentvolumeclaim) });
    this.volumes = new Volumes(page, { namespace });
    this.growth = new MemoryGrowth(page);
    this.growing = h('div', { id: 'growth' });
    this.commands = h('div', { class: 'commands' });
    this.table = new Table({ title: `Containers over ${duration(time.seconds)}`, sort: 'memory', some: 20, csv: shown => this.saveContainers(shown) });
    this.table.element.classList.add('cards');
    this.terminations = new Table({ title: 'Terminations', sort: 'finished', option: 'terminations', some: 5 });
    this.where = h('span');
    this.verdict = h('p', { id: 'verdict' });
    this.charts = [h('div', { class: 'pair' }, this.cpu.element, this.memory.element), h('div', { class: 'pair' }, this.pressure.element, this.network.element),
      this.collected.element];
    this.labels = h('p', { class: 'labels' });
    this.content = h('div', { class: 'pod' }, this.growing, this.charts[0], this.commands, this.collected.element, this.table.element, this.volumes.element,
      this.timeline.element, this.terminations.element, this.charts[1], this.labels);
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, 'pod in ', h('a', { href: page.link('ns', namespace) }, namespace), this.where)), this.verdict,
      this.problems.element, this.alerts.element, this.content);
  }

  async update(report) {
    const { page, containers, pod, path } = this;
    if (containers.due) {
      const response = await containers.update(parameters => page.get(path, { ...parameters, unsampled: true })).catch(error => {
        if (error.status === 404) this.showUnknown();
        throw error;
      });
      report('CPU and memory', containers.coverage);
      this.take(response);
      this.show();
    }
    if (pod.due) {
      const metrics = ['measured', ...Object.keys(pressures), 'networkRx', 'networkTx'];
      await pod.update(parameters => page.get(path, { ...parameters, metrics, unsampled: true }));
      report('pressure and network', pod.coverage);
      this.showPod();
    }
    const self = { namespace: this.namespace, name: this.name };
    await Promise.all([this.timeline.update(report), this.collected.update(), this.problems.update(report),
      this.volumes.update(report, [self]).then(() => this.alerts.update()), this.growth.update([self], report)]);
    replace(this.growing, this.growth.of(self).map(container => h('p', { class: 'warm' }, `The memory of container ${container.name} ${growsBy(container)}.`)));
    this.collected.mark(this.timeline.marks);
    this.showCharts();
  }

  take({ pods: [pod], stateError }) {
    const { containers: history } = this;
    this.state = pod ?? this.state ?? { containers: [] };
    this.stateError = stateError;
    for (const { name, terminations = [] } of this.state.containers) {
      for (const end of terminations) this.ends.set(`${name} ${end.finished}`, { container: name, ...end });
    }
    for (const [key, { finished }] of this.ends) if (finished < history.first) this.ends.delete(key);
    this.rows = [...history.series.keys()].sort().map((name, i) => {
      const cpu = history.values(name, 'cpu'), memory = history.values(name, 'memory');
      return {
        ...this.state.containers.find(container => container.name === name), name, color: `line${i % colors + 1}`, cpu, memory,
        lastSample: memory.findLastIndex(value => !Number.isNaN(value)), restarted: history.restarts(name), started: Math.max(...history.starts.get(name) ?? [NaN]),
      };
    });
  }

  showUnknown(text = '') {
    const { path, time } = this.page.state;
    this.content.hidden = true;
    const whole = wholeRange();
    this.verdict.replaceChildren(text, time.range === whole.range ? '' : h('a', { href: write({ path, time: whole }) }, `Look for it in ${theLast(whole)}`));
  }

  show() {
    const { page, namespace, containers: history, state: { node, workload, labels = {} } } = this;
    if (!this.state.name && history.coverage.complete) {
      return this.showUnknown(`No pod of this name has samples in this period.${states && this.stateError ? ` Its state is unknown: ${this.stateError}.` : ''} `);
    }
    this.where.replaceChildren(h('span', {},
      workload && workload.kind !== 'Pod' && [`, of ${workload.kind} `, h('a', { href: page.link('workload', namespace, workload.kind, workload.name) }, workload.name)],
      node ? [', on ', h('a', { href: page.link('node', node) }, node)] : ''));
    this.labels.replaceChildren(...Object.entries(labels).map(([name, value]) => h('code', {}, `${name}=${value}`)));
    const last = Math.max(-1, ...this.rows.map(row => row.lastSample));
    this.verdict.replaceChildren(h('span', {}, this.summary(last < 0 ? undefined : history.first + last * history.step).filter(Boolean).map(part => [part, ' '])));
    replace(this.commands, podCommands(this.state));
    this.content.hidden = false;
    for (const charts of this.charts) charts.hidden = last < 0 && history.coverage.complete;
    this.showCharts();
    this.showContainers();
    this.showTerminations();
  }

  // summary returns sentences on the pod's state at the end of the period.
  // sampled is the time of its last sample.
  summary(sampled) {
    const { page, containers: history, rows, state: { phase, ready, created, ended, endReason, node } } = this;
    const at = time => h('a', { href: page.linkAt(time, ...page.state.path) }, moment(time, true));
    const failed = ended && !['Completed', 'Deleted'].includes(endReason), waiting = ended ? [] : rows.filter(row => row.state === 'waiting' && row.reason);
    const kills = [...this.ends.values()].filter(end => end.reason === 'OOMKilled').sort((a, b) => a.finished - b.finished), kill = kills.at(-1);
    const errors = ended ? rows.filter(row => row.state === 'terminated' && !['Completed', 'OOMKilled'].includes(row.reason)) : [];
    const limit = kill && rows.find(row => row.name === kill.container)?.limits?.memory;
    const quiet = sampled < (ended ?? history.last) - Math.max(silence * resolution, history.step) && history.coverage.complete;
    const isUnready = phase === 'Running' && (ready === false || waiting.length > 0);
    return [
      ended ? [h('b', { class: failed ? 'warm' : null }, 'Ended'), ' at ', at(ended), Object.hasOwn(endings, endReason) ? `: ${endings[endReason]} (${endReason}).` : endReason ? `: ${endReason}.` : '.']
        : phase && [h('b', { class: phase === 'Running' && !isUnready ? null : 'warm' }, isUnready ? 'Not ready' : phase), ready && !isUnready ? ' and ready' : '', page.state.time.end ? ' at the end of this period' : '', node ? '.' : ', not scheduled to a node.'],
      ...waiting.map(({ name, reason }) => `Container ${name} is waiting: ${reason}.`),
      ...errors.map(({ name, reason }) => `Container ${name} ended${reason ? ` with ${reason}` : ''}.`),
      kill && [h('span', { class: 'warm' }, `${count(kills.length, 'OOM kill')} in this period`), kills.length > 1 ? ', the last at ' : ', at ', at(kill.finished),
        limit ? `; the memory limit of ${kill.container} is ${brief(bytes, limit)}.` : '.'],
      quiet && [phase ? 'Its last sample is from ' : [h('b', {}, 'Gone'), ': its last sample is from '], at(sampled), '.'],
      !sampled && history.coverage.complete && 'It has no samples in this period.',
      created && h('span', { class: 'soft' }, `Created ${moment(created)}.`),
      states && this.stateError && h('span', { class: 'soft' }, `Its state is ${phase ? 'possibly outdated' : 'unknown'}: ${this.stateError}.`),
    ];
  }

  showCharts() {
    const { containers: history, timeline } = this, rows = this.rows.filter(row => row.lastSample >= 0);
    // Without recorded events, the samples still show restarts.
    const marks = timeline.marks.length ? timeline.marks : rows.flatMap(row => row.restarted.map(time => ({ time, type: 'restart', text: `${row.name} restarted` })));
    for (const [chart, metric] of [[this.cpu, 'cpu'], [this.memory, 'memory']]) {
      // With several containers, lines for their requests too would hide the usage.
      const level = (row, kind) => ({ label: rows.length > 1 ? `${row.name} limit` : kind.slice(0, -1), value: row[kind]?.[metric], color: rows.length > 1 ? row.color : undefined });
      const levels = rows.flatMap(row => (rows.length > 1 ? ['limits'] : ['requests', 'limits']).map(kind => level(row, kind))).filter(({ value }) => value);
      chart.show({ history, marks, levels, lines: rows.map(row => ({ label: row.name, color: row.color, values: row[metric] })) });
    }
  }

  showContainers() {
    const { rows, containers: { step } } = this;
    const columns = (metric, title, unit) => {
      const column = (key, title, value) => ({ key: metric + key, title, number: true, class: key ? null : 'lead', value, cell: row => brief(unit, value(row)) });
      return [column('', `Last ${title}`, row => newest(row[metric])), column('Most', 'p95', row => quantile(row[metric], 0.95)), column('Highest', 'peak', row => quantile(row[metric], 1)),
        ...['requests', 'limits'].filter(kind => rows.some(row => row[kind])).map(kind => column(kind, kind.slice(0, -1), row => row[kind]?.[metric] ?? NaN))];
    };
    const name = ({ name, role, state, reason, ready, image }) => {
      const fine = state === 'running' ? ready || role === 'init' : reason === 'Completed';
      return [name, role && h('small', {}, role), image && h('small', { class: 'below' }, image),
        state && !(this.state.ended && state === 'running') && h('small', { class: fine ? 'below' : 'below warm' }, state, reason ? `: ${reason}` : state === 'running' && !fine ? ', not ready' : '')];
    };
    // Kubernetes counts since the pod was created, and the samples within the period.
    const restarts = row => row.state ? row.restarts : row.restarted.length;
    this.table.show(rows, { note: step > resolution ? `The values are those of means over ${duration(step)}.` : undefined, columns: [
      { key: 'name', title: 'Container', value: row => row.name, cell: name },
      ...columns('cpu', 'CPU', cores), ...columns('memory', 'memory', bytes),
      { key: 'started', title: 'Started', number: true, class: 'lead', value: row => row.started, cell: row => row.started ? moment(row.started) : '–' },
      { key: 'restarts', title: 'Restarts', number: true, class: 'wide', value: restarts, cell: row => [
        restarts(row) ? h('span', { class: 'warm' }, restarts(row), row.restarted.length ? `, last ${moment(row.restarted.at(-1))}` : '') : '0',
        row.lastTermination && restarts(row) ? h('small', { class: 'below' }, row.lastTermination, row.lastTerminationTime ? ` ${moment(row.lastTerminationTime)}` : '') : ''] },
    ] });
  }

  saveContainers(shown) {
    const { page, namespace, name } = this;
    const select = rows => shown.flatMap(container => rows.filter(row => row.name === name && row.container === container.name));
    return saveRanking(page, 'containers', { namespace, q: `${namespace}/${name}` }, select);
  }

  showTerminations() {
    const { page } = this, rows = [...this.ends.values()], ran = ({ started, finished }) => started ? finished - started : NaN;
    this.omitted ||= this.rows.some(row => row.terminationsNotListed);
    this.terminations.element.hidden = !rows.length;
    this.terminations.show(rows, { title: count(rows.length, 'termination'), note: this.omitted ? 'Earlier terminations in this period are not listed.' : undefined, columns: [
      { key: 'finished', title: 'Ended', value: row => row.finished, cell: row => h('a', { href: page.linkAt(row.finished, ...page.state.path) }, moment(row.finished, true)) },
      { key: 'container', title: 'Container', value: row => row.container, cell: row => row.container },
      { key: 'reason', title: 'Reason', value: row => row.reason, cell: row => h('span', { class: row.exitCode ? 'warm' : null }, row.reason ?? '–') },
      { key: 'exitCode', title: 'Exit code', number: true, value: row => row.exitCode, cell: row => row.exitCode },
      { key: 'ran', title: 'Ran for', number: true, value: ran, cell: row => row.started ? duration(ran(row)) : '–' },
    ] });
  }

  showPod() {
    const { pod: history, name } = this;
    const lines = (metrics, rate, firstColor = 1) => Object.entries(metrics).map(([metric, label], i) => ({ label, color: `line${firstColor + i}`, values: rate(metric) }));
    this.pressure.show({ history, lines: lines(pressures, metric => history.rate(name, metric).map(rate => rate / 1e6)) });
    this.pressure.element.hidden = this.pressure.empty && history.coverage.complete; // not all kernels report it
    this.network.show({ history, lines: lines({ networkRx: 'received', networkTx: 'sent' }, metric => history.networkRate(name, metric), Object.keys(pressures).length + 1) });
  }
}
