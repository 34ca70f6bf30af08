// Lists of pods, shared by the node and namespace views.
import { merge } from '../coverage.js';
import { h } from '../dom.js';
import { newest } from '../history.js';
import { trend, usage } from '../table.js';
import { bytes, cores, duration, moment } from '../units.js';

const key = (pod, container = '') => `${pod.namespace}/${pod.name}/${container}`;

// getPods queries the history of pods for podSeries. The server adds up each
// pod's containers, because a sum of their means would be wrong. The containers
// themselves are needed for their restarts.
export async function getPods(page, path, parameters) {
  const sums = await page.get(path, { ...parameters, sum: true }), containers = await page.get(path, parameters);
  return { pods: [...sums.pods, ...containers.pods], coverage: merge([sums.coverage, containers.coverage]) };
}

// podSeries yields the series of the pods and containers in a response.
export function* podSeries(response) {
  for (const pod of response.pods) {
    if (pod.metrics) yield [key(pod), pod.metrics];
    for (const container of pod.containers) yield [key(pod, container.name), container.metrics, container.starts];
  }
}

// podRows returns a row for each pod in latest or, if latest is undefined, in
// history. One of the two may be undefined. latest must be a response to
// sum=true.
export function podRows(history, latest) {
  const containers = Map.groupBy(history?.series.keys() ?? [], name => name.slice(0, name.lastIndexOf('/') + 1));
  const row = (namespace, name) => {
    const pod = key({ namespace, name }), names = containers.get(pod);
    if (!names) return { namespace, name, restarts: [] };
    const restarts = names.flatMap(container => history.restarts(container)).sort((a, b) => a - b);
    return { namespace, name, cpuPast: history.values(pod, 'cpu'), memoryPast: history.values(pod, 'memory'), restarts };
  };
  if (!latest) {
    return [...containers.keys()].map(prefix => {
      const [namespace, name] = prefix.split('/'), past = row(namespace, name);
      return { ...past, cpu: newest(past.cpuPast), memory: newest(past.memoryPast) };
    });
  }
  return latest.pods.map(pod => {
    const now = metric => pod.metrics.at(-1)?.[metric] ?? NaN;
    return { ...row(pod.namespace, pod.name), cpu: now('cpu'), memory: now('memory') };
  });
}

// podColumns returns the columns of a table of pods, with or without trends.
export function podColumns(page, rows, trends = true) {
  const over = `over ${duration(page.state.time.seconds)}`;
  const name = ({ namespace, name, restarts }) => [
    h('a', { href: page.link('pod', namespace, name) }, name),
    page.state.path[0] === 'ns' ? '' : h('small', {}, h('a', { href: page.link('ns', namespace) }, namespace)),
    restarts.length ? h('span', { class: 'warm' }, ` restarted ${moment(restarts.at(-1))}`) : ''];
  const columns = [
    { key: 'name', title: 'Pod', value: row => `${row.name}/${row.namespace}`, cell: name },
    usage({ key: 'cpu', title: 'CPU', unit: cores, rows }),
    trend({ key: 'cpuTrend', title: over, unit: cores, least: 50, values: row => row.cpuPast }),
    usage({ key: 'memory', title: 'Memory', unit: bytes, rows }),
    trend({ key: 'memoryTrend', title: over, unit: bytes, least: 8 << 20, values: row => row.memoryPast }),
  ];
  return trends ? columns : columns.filter(column => column.class !== 'trend');
}
