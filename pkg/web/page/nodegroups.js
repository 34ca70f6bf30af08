// @ts-check
// The pool, zone or instance type of each node, from its labels.
import { now, ownFailure } from './api.js';
import { sentence } from './dom.js';
import { newestSlot } from './history.js';
import { plainWarning } from './promql.js';

/** The labels of each grouping. The first one that a node has counts. */
export const groupings = new Map([
  [
    'pool',
    [
      'karpenter.sh/nodepool',
      'cloud.google.com/gke-nodepool',
      'eks.amazonaws.com/nodegroup',
      'alpha.eksctl.io/nodegroup-name',
      'kubernetes.azure.com/agentpool',
      'doks.digitalocean.com/node-pool',
      'kops.k8s.io/instancegroup',
      'nodepool',
      'pool',
    ],
  ],
  ['zone', ['topology.kubernetes.io/zone']],
  ['instance type', ['node.kubernetes.io/instance-type']],
]);

/** The time between two queries, in seconds. Labels rarely change. */
const interval = 120;

export class NodeGroups {
  /** @type {Map<string, string | undefined>} by the names of the nodes */
  groups = new Map();
  /** What the groups lack. */
  note = '';
  due = 0;

  /**
   * @param {Page} page
   * @param {string} [grouping] a key of groupings
   */
  constructor(page, grouping = '') {
    this.page = page;
    this.grouping = grouping;
  }

  /**
   * @param {string} node
   * @returns {string} its group, or '' if nodes are not grouped
   */
  of(node) {
    return this.groups.size ? (this.groups.get(node) ?? `unknown ${this.grouping}`) : '';
  }

  /** @returns {Promise<boolean>} whether it has sent a query */
  async update() {
    const labels = groupings.get(this.grouping);
    if (!labels || now() < this.due) return false;
    const names = labels.map(label => `label_${label.replace(/\W/g, '_')}`);
    const query = `max by (node, ${names.join(', ')}) (kube_node_labels)`;
    try {
      /** @type {Prometheus<{result: {metric: Labels}[]}>} */
      const { data, warnings = [] } = await this.page.get('query', {
        query,
        time: this.page.state.time.end ?? newestSlot(),
      });
      this.groups.clear();
      for (const { metric } of data.result) {
        const name = names.find(name => metric[name]);
        if (name) this.groups.set(metric.node, metric[name]);
      }
      this.note = warnings.map(plainWarning).map(sentence).join(' ');
      if (!this.groups.size) this.note ||= `No node has a label for its ${this.grouping}: ${labels.join(', ')}.`;
      this.due = now() + interval;
    } catch (error) {
      this.note = `The query for the labels of nodes failed: ${ownFailure(error).message}`;
    }
    return true;
  }
}
