// One pod: its containers over time, and how much each of them used.
import { Chart } from '../chart.js';
import { h } from '../dom.js';
import { History, highest, newest, quantile } from '../history.js';
import { Table } from '../table.js';
import { bytes, bytesPerSecond, clock, cores, duration, moment, percent } from '../units.js';
import { pressures } from './fleet.js';

const colors = 6; // line1 to line6 in the style sheet

export class PodView {
  constructor(page, namespace, name) {
    Object.assign(this, { page, name });
    this.path = `pod/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
    const { time } = page.state;
    // Fetch every slot for any range, because the maximum and the 95th
    // percentile must cover all samples.
    this.containers = new History(time, Infinity, response => response.pods.flatMap(pod => pod.containers)
      .filter(({ role, metrics }) => role !== 'init' || metrics.length).map(container => [container.name, container.metrics, container.starts]));
    this.pod = new History(time, 300, response => response.pods.map(pod => [pod.name, pod.metrics ?? []]));
    this.cpu = new Chart(page, 'CPU', cores);
    this.memory = new Chart(page, 'Memory', bytes);
    this.pressure = new Chart(page, 'Pressure: time in which work waited', percent);
    this.network = new Chart(page, 'Network', bytesPerSecond);
    this.table = new Table({ title: `Containers over ${duration(time.seconds)}`, sort: 'memory', some: 20 });
    this.where = h('span');
    this.element = h('div', {}, h('h1', {}, name, h('small', {}, 'pod in ', h('a', { href: page.link('ns', namespace) }, namespace), this.where)),
      h('div', { class: 'pair' }, this.cpu.element, this.memory.element), this.table.element,
      h('div', { class: 'pair' }, this.pressure.element, this.network.element));
  }

  async update(report) {
    const { page, containers, pod, path } = this;
    if (containers.due) {
      const response = await containers.update(parameters => page.get(path, parameters));
      report('CPU and memory', containers.coverage);
      const node = response.pods[0]?.node;
      if (node) this.where.replaceChildren(' on ', h('a', { href: page.link('node', node) }, node));
      this.showContainers(new Map(response.pods[0]?.containers.map(container => [container.name, container])));
    }
    if (pod.due) {
      const metrics = ['measured', ...Object.keys(pressures), 'networkRx', 'networkTx'];
      await pod.update(parameters => page.get(path, { ...parameters, metrics }));
      report('pressure and network', pod.coverage);
      this.showPod();
    }
  }

  // showContainers takes the containers' specification and status, if the
  // aggregator has them.
  showContainers(known) {
    const { containers: history } = this;
    const rows = [...history.series.keys()].sort().map((name, i) => {
      const cpu = history.values(name, 'cpu'), memory = history.values(name, 'memory');
      return { ...known.get(name), name, color: `line${i % colors + 1}`, cpu, memory, restarted: history.restarts(name), started: Math.max(...history.starts.get(name) ?? [NaN]) };
    });
    const marks = rows.flatMap(row => row.restarted.map(time => ({ time, type: 'restart', text: `${row.name} restarted` })));
    for (const [chart, metric] of [[this.cpu, 'cpu'], [this.memory, 'memory']]) {
      // With several containers, lines for requests and limits would hide the
      // usage.
      const levels = rows.length > 1 ? [] : ['requests', 'limits'].flatMap(kind => rows[0]?.[kind]?.[metric] ? [{ label: kind.slice(0, -1), value: rows[0][kind][metric] }] : []);
      chart.show({ history, marks, levels, lines: rows.map(row => ({ label: row.name, color: row.color, values: row[metric] })) });
    }
    const columns = (metric, title, unit) => {
      const top = unit(highest(rows.map(row => highest(row[metric]))));
      const column = (key, title, value) => ({ key: metric + key, title, number: true, value, cell: row => top.write(value(row)) });
      return [column('', `${title} (${top.name})`, row => newest(row[metric])), column('Most', '95 % below', row => quantile(row[metric], 0.95)), column('Highest', 'highest', row => highest(row[metric])),
        ...['requests', 'limits'].filter(kind => rows.some(row => row[kind]?.[metric])).map(kind => column(kind, kind.slice(0, -1), row => row[kind]?.[metric] ?? NaN))];
    };
    this.table.show(rows, { columns: [
      { key: 'name', title: 'Container', value: row => row.name, cell: row => row.name },
      ...columns('cpu', 'CPU', cores), ...columns('memory', 'Memory', bytes),
      { key: 'started', title: 'Started', number: true, value: row => row.started, cell: row => row.started ? moment(row.started) : '–' },
      { key: 'restarts', title: 'Restarts', number: true, value: row => row.restarted.length,
        cell: row => [row.restarted.length ? h('span', { class: 'warm' }, `${row.restarted.length}, last ${moment(row.restarted.at(-1))}`) : '0', row.lastTermination ? h('small', {}, row.lastTermination, row.lastTerminationTime ? ` ${moment(row.lastTerminationTime)}` : '') : ''] },
    ] });
  }

  showPod() {
    const { pod: history, name } = this;
    const lines = (metrics, scale) => Object.entries(metrics).map(([metric, label], i) => ({ label, color: `line${i + 1}`, values: history.rate(name, metric).map(rate => rate / scale) }));
    this.pressure.show({ history, lines: lines(pressures, 1e6) });
    this.network.show({ history, lines: lines({ networkRx: 'received', networkTx: 'sent' }, 1) });
  }
}
