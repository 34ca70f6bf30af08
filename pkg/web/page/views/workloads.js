// @ts-check
// Right-sizing: the requests and usage of the containers of workloads, and the sums of each namespace.
import { now, period } from '../api.js';
import { h, replace } from '../dom.js';
import { lacksPods, readyText } from '../health.js';
import { highest, Retry } from '../history.js';
import { adviceLink, adviceRange } from '../retention.js';
import { here } from '../state.js';
import { bar, Table } from '../table.js';
import { brief, bytes, cores, count, duration, moment, percent, withUnit } from '../units.js';
import { ruleDisclosure } from './recommendation.js';
import { Served } from './served.js';
import { workloadTabs } from './workloadtabs.js';

/**
 * @typedef {{workload: Workload, container: WorkloadContainer}} Row
 * @typedef {NonNullable<Schemas['Workloads']['namespaces']>[number]} NamespaceSum
 */

/**
 * @template T
 * @typedef {import('../table.js').Column<T>} Column
 */

/** The share of a range with samples at which the range counts as covered. */
const most = 0.95;

/** The parameters of a page of the list. The limit is the API's highest, because each page reads all nodes. */
const paging = { sort: 'unusedCpu', limit: 10000 };

/** @type {{metric: Metric, title: string, unit: Unit}[]} */
const resources = [
  { metric: 'cpu', title: 'CPU', unit: cores },
  { metric: 'memory', title: 'Memory', unit: bytes },
];

/** A WorkloadQuery queries the workloads below a path, such as a namespace. */
export class WorkloadQuery {
  fetchedAt = 0;

  /**
   * @param {Page} page
   * @param {...string} names
   */
  constructor(page, ...names) {
    this.page = page;
    this.path = ['workload', ...names].map(encodeURIComponent).join('/');
    this.isList = names.length < 2;
    this.retry = new Retry(page.state.time);
  }

  get parameters() {
    return {
      ...period(this.page.state.time),
      ...(here().options.limits === 'lower' && { lowerLimits: true }),
      ...(this.isList && paging),
    };
  }

  /**
   * Nodes read the whole range for this query, so it is due only after 1 % of the range has passed.
   * @returns {Promise<Schemas['Workloads'] | null>} a new response, or null if none is due
   */
  async next() {
    const { start, seconds } = this.page.state.time;
    if (this.fetchedAt > (start ? 0 : now() - seconds / 100) && !this.retry.due) return null;
    const { parameters } = this;
    /** @type {Schemas['Workloads']} */
    const response = await this.page.get(this.path, parameters);
    // The user may have changed the option meanwhile, which has started another query.
    if (parameters.lowerLimits !== this.parameters.lowerLimits) return null;
    this.fetchedAt = now();
    this.fetchedWith = parameters;
    this.retry.after(response.trafficFailed ? { complete: false } : response.coverage);
    return response;
  }

  /**
   * @param {string} token The field continue of a page of the last response.
   * @returns {Promise<Schemas['Workloads']>} the page that follows it
   */
  pageAfter(token) {
    return this.page.get(this.path, { ...this.fetchedWith, continue: token });
  }

  /** @returns {string} a sentence on the time of the response, or '' if the range is fixed or refreshed within a minute */
  get age() {
    const { start, seconds } = this.page.state.time;
    return !start && seconds / 100 > 60 ? `Updated at ${moment(this.fetchedAt)}. ` : '';
  }
}

/** @type {import('../csv.js').Format<Row>} as in kubectl rollcall workloads */
const containersCSV = {
  name: 'workloads',
  columns: {
    namespace: ({ workload }) => workload.namespace,
    kind: ({ workload }) => workload.kind,
    name: ({ workload }) => workload.name,
    container: ({ container }) => container.name,
    pods: ({ workload }) => workload.pods,
    cpuRequest: ({ container }) => container.requests?.cpu,
    cpuP95: ({ container }) => container.p95?.cpu,
    cpuHighest: ({ container }) => container.max?.cpu,
    cpuLimit: ({ container }) => container.limits?.cpu,
    memoryRequest: ({ container }) => container.requests?.memory,
    memoryP95: ({ container }) => container.p95?.memory,
    memoryHighest: ({ container }) => container.max?.memory,
    memoryLimit: ({ container }) => container.limits?.memory,
    covered: ({ container }) => container.covered.toFixed(2),
    oomKills: ({ container }) => container.oomKills ?? 0,
    recommendedCpuRequest: ({ container }) => container.recommended?.requests?.cpu,
    recommendedCpuLimit: ({ container }) => container.recommended?.limits?.cpu,
    recommendedMemoryRequest: ({ container }) => container.recommended?.requests?.memory,
    recommendedMemoryLimit: ({ container }) => container.recommended?.limits?.memory,
  },
};

/** @type {import('../csv.js').Format<NamespaceSum>} */
const namespacesCSV = {
  name: 'namespaces',
  columns: {
    namespace: sum => sum.name,
    cpuRequest: sum => sum.requests.cpu ?? 0,
    cpuUnused: sum => sum.unused.cpu ?? 0,
    memoryRequest: sum => sum.requests.memory ?? 0,
    memoryUnused: sum => sum.unused.memory ?? 0,
  },
};

export class WorkloadsView {
  /** The highest share of the time range that any container has samples for. */
  covered = 0;
  sum = h('div', { id: 'sum', class: 'pair' });
  verdict = h('p', { id: 'verdict' }, 'Querying all nodes for container usage. This can take several seconds.');
  rule = h('div');
  /** States what the list lacks, if it has further pages. */
  unlisted = h('p', { id: 'unlisted', role: 'status', hidden: true });
  /** Is set once the user has requested a further page. A refresh would drop it. */
  isPaused = false;
  /** @type {Table<NamespaceSum>} */
  namespaces = new Table({ title: 'Namespaces', sort: 'cpuunused', option: 'namespaces', some: 5, csv: namespacesCSV });
  /** @type {Table<Row>} */
  table = new Table({
    title: 'Containers',
    sort: 'cpuunused',
    some: 30,
    text: ({ workload, container }) => `${workload.namespace}/${workload.name} ${container.name}`,
    csv: containersCSV,
  });

  /**
   * @param {Page} page
   * @param {string} [namespace]
   */
  constructor(page, namespace) {
    this.page = page;
    this.namespace = namespace;
    this.query = namespace ? new WorkloadQuery(page, namespace) : new WorkloadQuery(page);
    this.served = new Served(page);
    this.namespaces.element.id = 'namespaces';
    this.table.element.id = 'containers';
    // For the present, the table of health has the requests.
    const served = Boolean(page.state.time.end) && this.served.element;
    const tables = [served, this.namespaces.element, this.table.element];
    const parts = [this.verdict, this.unlisted, this.sum, ...tables, this.rule];
    this.element = h('div', { class: 'workloads' }, workloadTabs(page, namespace), parts);
  }

  /** @param {Reporter} report */
  async update(report) {
    if (this.isPaused) return;
    const response = await this.query.next();
    if (response && !this.isPaused) this.show(response, report);
  }

  /**
   * Adds the next page to the list.
   * @param {Schemas['Workloads']} shown
   * @param {Reporter} report
   */
  async loadMore(shown, report) {
    this.isPaused = true;
    replace(this.unlisted, 'Loading…');
    try {
      const page = await this.query.pageAfter(shown.continue ?? '');
      // A workload whose usage has changed meanwhile may be on both pages.
      const byKey = new Map([...shown.workloads, ...page.workloads].map(workload => [keyOf(workload), workload]));
      const coverage = shown.coverage.complete ? page.coverage : shown.coverage;
      this.show({ ...shown, workloads: [...byKey.values()], continue: page.continue, coverage }, report);
    } catch (error) {
      const message = error instanceof Error ? error.message : error;
      this.showUnlisted(shown, report);
      this.unlisted.append(h('span', { class: 'bad' }, ` The request failed: ${message}`));
    }
  }

  /**
   * @param {Schemas['Workloads']} shown
   * @param {Reporter} report
   */
  showUnlisted(shown, report) {
    const listed = shown.workloads.length.toLocaleString('en');
    const all = count(shown.total ?? 0, 'workload');
    const onclick = () => this.loadMore(shown, report);
    this.unlisted.hidden = !shown.continue && !this.isPaused;
    replace(
      this.unlisted,
      this.isPaused && 'This view is no longer refreshed. ',
      shown.continue && [
        `Of ${all}, the counts above and the table of containers cover the ${listed} with the most unused CPU. `,
        h('button', { type: 'button', onclick }, 'Load more workloads'),
      ],
    );
  }

  /**
   * @param {Schemas['Workloads']} response
   * @param {Reporter} report
   */
  show(response, report) {
    const { sum, namespaces = [], coverage, recommendationRule, throttlingUnknown } = response;
    // Rows with equal values keep this order.
    const workloads = response.workloads.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
    report('history', coverage);
    this.served.show({ ...response, workloads });
    this.showUnlisted(response, report);
    const rows = workloads.flatMap(workload => workload.containers.map(container => ({ workload, container })));
    this.covered = highest(rows.map(({ container }) => container.covered));
    replace(this.verdict, this.summary(workloads, rows));
    replace(this.sum, sum && rows.length > 0 && resources.map(resource => total(sum, resource)));
    replace(
      this.rule,
      throttlingUnknown &&
        h('p', { class: 'soft' }, `Throttling may hide a higher need for CPU: ${throttlingUnknown}.`),
      recommendationRule && ruleDisclosure(recommendationRule),
    );
    this.namespaces.element.hidden = namespaces.length < 2;
    this.namespaces.show(namespaces, {
      title: count(namespaces.length, 'namespace'),
      columns: this.namespaceColumns(),
    });
    this.table.show(rows, {
      title: count(rows.length, 'container'),
      note: rows.length > 0 && '“11m of 100m”: each pod requests 100m, and used at most 11m in 95 % of the time.',
      columns: [...this.nameColumns(), ...resources.flatMap(resourceColumns)],
    });
  }

  /**
   * @param {Workload[]} workloads
   * @param {Row[]} rows
   * @returns {Child}
   */
  summary(workloads, rows) {
    const { time } = this.page.state;
    const short = rows.filter(({ container }) => container.shortOfCpu || container.shortOfMemory).length;
    const spare = rows.filter(({ container }) => container.overProvisioned).length;
    const large = workloads.filter(({ fitsNoNode }) => fitsNoNode).length;
    const tooShort =
      time.seconds <= 3600 ? 'Most recommendations need a longer time range. ' : 'A short time range may miss a peak. ';
    return [
      !rows.length && 'No workload is known in this time range. ',
      rows.length > 0 && this.covered < most && `The samples cover at most ${duration(this.covered * time.seconds)}. `,
      basis(rows),
      this.query.age,
      large > 0 &&
        h('span', { class: 'bad' }, `${count(large, 'workload needs', 'workloads need')} more than a node offers. `),
      short > 0 &&
        h(
          'span',
          { class: 'warm' },
          `${count(short, 'container')} used more than requested, or nearly all of the memory limit. `,
        ),
      spare > 0 && `${count(spare, 'container is', 'containers are')} over-provisioned. `,
      time.seconds < adviceRange().seconds && h('span', { class: 'below' }, tooShort, adviceLink(here()), '.'),
    ];
  }

  /** @returns {Column<NamespaceSum>[]} */
  namespaceColumns() {
    const amounts = resources.flatMap(({ metric, title, unit }) =>
      /** @type {const} */ (['requests', 'unused']).map(key => ({
        key: metric + key,
        title: `${title} ${key === 'requests' ? 'requested' : key}`,
        number: true,
        value: (/** @type {NamespaceSum} */ sum) => sum[key][metric] ?? 0,
        cell: (/** @type {NamespaceSum} */ sum) => brief(unit, sum[key][metric] ?? 0),
      })),
    );
    return [
      { key: 'name', title: 'Namespace', value: ({ name }) => name, cell: ({ name }) => this.namespaceLink(name) },
      ...amounts,
    ];
  }

  /** @param {string} name */
  namespaceLink(name) {
    return h('a', { href: this.page.link('workloads', name) }, name);
  }

  /** @returns {Column<Row>[]} */
  nameColumns() {
    /** @param {Row} row */
    const pods = ({ workload }) => [
      workload.podsMissing ? h('small', { class: 'bad' }, `${workload.podsMissing} missing `) : '',
      workload.pods.toLocaleString('en'),
      lacksPods(workload.readiness) ? h('small', { class: 'below warm' }, readyText(workload.readiness)) : '',
    ];
    return [
      {
        key: 'name',
        title: 'Workload',
        value: row => `${row.workload.name}/${row.container.name}`,
        cell: row => this.name(row),
      },
      { key: 'pods', title: 'Pods', number: true, class: 'minor', value: row => row.workload.pods, cell: pods },
    ];
  }

  /**
   * @param {Row} row
   * @returns {Child}
   */
  name({ workload, container }) {
    const { namespace, kind, name } = workload;
    const { covered, oomKills = 0, recommended, overProvisioned } = container;
    // The share counts in 64ths of the time range, which is too coarse for the duration of a Job.
    let span = covered < most * this.covered ? ', part of the time' : '';
    if (!covered) span = ', no samples';
    const tags = [
      [workload.fitsNoNode && 'fits no node', 'bad'],
      [oomKills > 0 && count(oomKills, 'OOM kill'), 'warm'],
      [recommended?.throttled && 'throttled', 'warm'],
      [overProvisioned && 'over-provisioned', 'soft'],
    ];
    return [
      h('a', { href: this.page.link('workload', namespace, kind, name) }, name),
      workload.containers.length > 1 && h('b', {}, ` ${container.name}`),
      ' ',
      h('small', {}, kind, !this.namespace && [' in ', this.namespaceLink(namespace)], span),
      tags.map(([text, tone]) => (text ? [' ', h('span', { class: `tag ${tone}` }, text)] : '')),
    ];
  }
}

/**
 * @param {Workload} workload
 * @returns {string} a text that identifies it, and that orders by namespace, name and kind
 */
function keyOf({ namespace, name, kind }) {
  return `${namespace} ${name} ${kind}`;
}

/**
 * @param {Row[]} rows
 * @returns {string} a sentence on the history behind the recommendations, or '' if there are none
 */
function basis(rows) {
  const spans = rows.map(({ container }) => container.recommended?.seconds ?? 0).filter(Boolean);
  if (!spans.length) return '';
  const shortest = spans.reduce((a, b) => Math.min(a, b));
  const bounds = new Set([duration(shortest), duration(highest(spans))]);
  return `The recommendations rest on ${[...bounds].join(' to ')} of history with the current images. `;
}

/**
 * @param {NonNullable<Schemas['Workloads']['sum']>} sum
 * @param {(typeof resources)[number]} resource
 * @returns {HTMLElement} what all pods request of it, and leave unused
 */
function total({ requests, unused, allocatable }, { metric, title, unit }) {
  const requested = requests[metric] ?? 0;
  const idle = unused[metric] ?? 0;
  const offered = allocatable?.[metric] ?? 0;
  const whole = Math.max(offered, requested);
  const spare = bar(idle / whole, false);
  spare.classList.add('unused');
  return h(
    'div',
    {},
    h('h2', {}, title),
    h('span', { class: 'stack' }, bar((requested - idle) / whole, false), spare),
    h(
      'p',
      {},
      `Pods request ${brief(unit, requested)}${offered ? ` of the nodes' ${brief(unit, offered)}` : ''}. `,
      requested > 0 && [
        h('b', {}, brief(unit, idle)),
        `, or ${withUnit(percent, idle / requested)} of that, is unused.`,
      ],
    ),
  );
}

/**
 * @param {(typeof resources)[number]} resource
 * @returns {Column<Row>[]}
 */
function resourceColumns({ metric, title, unit }) {
  /** @param {number} [value] */
  const format = (value = NaN) => brief(unit, value);
  /**
   * @param {string} key
   * @param {string} name
   * @param {(container: WorkloadContainer) => number | undefined} of
   * @returns {Column<Row>}
   */
  const column = (key, name, of) => ({
    key: metric + key,
    title: name,
    number: true,
    class: 'minor',
    value: row => of(row.container),
    cell: row => format(of(row.container)),
  });
  /** @param {WorkloadContainer} container */
  const unused = ({ role, requests, p95, unused: amounts }) =>
    role !== 'init' && requests?.[metric] && p95?.[metric] !== undefined ? (amounts?.[metric] ?? 0) : undefined;
  /** @param {Row} row */
  const advice = ({ container: { recommended, limits } }) => {
    const limit = recommended?.limits?.[metric];
    const isNew = limit !== undefined && limit !== limits?.[metric];
    return [format(recommended?.requests?.[metric]), isNew && h('small', { class: 'below' }, `limit ${format(limit)}`)];
  };
  const used = column('', title, ({ p95, requests }) => (p95?.[metric] ?? NaN) / (requests?.[metric] ?? NaN));
  return [
    { ...used, class: 'first', cell: ({ container }) => gauge(container, metric, format) },
    column('top', 'highest', ({ max }) => max?.[metric]),
    column('limit', 'limit', ({ limits }) => limits?.[metric]),
    column('unused', 'unused', unused),
    { ...column('advice', 'recommended', ({ recommended }) => recommended?.requests?.[metric]), cell: advice },
  ];
}

/**
 * @param {WorkloadContainer} container
 * @param {Metric} metric
 * @param {(value?: number) => string} format
 * @returns {Child} its usage as a bar, with a mark at the request
 */
function gauge(container, metric, format) {
  const usual = container.p95?.[metric];
  const request = container.requests?.[metric];
  const isShort = Boolean(metric === 'cpu' ? container.shortOfCpu : container.shortOfMemory);
  const end = Math.max(usual ?? 0, request ?? 0) || 1;
  const mark = h('i', { class: 'mark', hidden: !request });
  mark.style.left = `${((request ?? 0) / end) * 100}%`;
  return [
    h('span', { class: isShort && 'warm' }, format(usual)),
    request ? h('span', { class: 'of' }, ` of ${format(request)}`) : h('small', {}, 'no request'),
    h('span', { class: 'gauge' }, bar((usual ?? 0) / end, isShort), mark),
  ];
}
