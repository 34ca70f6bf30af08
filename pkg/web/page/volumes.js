// @ts-check
// The claims and file systems of a view: how full they are, and when they will be full.
import { node as agent, full, ownFailure } from './api.js';
import { merge } from './coverage.js';
import { fileName } from './csv.js';
import { h, replace } from './dom.js';
import { estimate, maxPods } from './growth.js';
import { oneOf } from './promql.js';
import { QueryChart } from './querychart.js';
import { Pace } from './ranking.js';
import { volumeColumns } from './records.js';
import { failedPart } from './status.js';
import { bar, Table } from './table.js';
import { brief, bytes, count, inPageZone, percent, wholePercent, withUnit } from './units.js';

/** @typedef {Schemas['Volume']} Volume */

/** The least number of slots between two queries, because nodes read a day of each volume. */
const slots = 20;

/** These limit the volumes in the table and in the chart. */
const listed = 50;
const charted = 6;

/** @param {Volume} volume */
const fullName = ({ namespace, name }) => (namespace ? `${namespace}/${name}` : name);

/**
 * @param {string} available a metric
 * @param {string} capacity a metric
 * @param {Record<string, string[]>} labels the values of the labels that identify some volumes
 * @returns {string} the query for their used shares
 */
function usedShare(available, capacity, labels) {
  const selector = Object.entries(labels).map(([label, values]) => oneOf(label, values));
  /** @param {string} metric */
  const of = metric => `max by (${Object.keys(labels).join(', ')}) (${metric}{${selector.join(', ')}})`;
  return `1 - ${of(available)} / ${of(capacity)}`;
}

/**
 * @param {Volume[]} volumes
 * @param {string} [node] restricts the claims to their time on that node
 */
function queryOf(volumes, node) {
  const claims = volumes.filter(({ namespace }) => namespace);
  const fileSystems = volumes.filter(({ namespace }) => !namespace);
  const ofClaims = usedShare('kubelet_volume_stats_available_bytes', 'kubelet_volume_stats_capacity_bytes', {
    namespace: claims.map(({ namespace = '' }) => namespace),
    persistentvolumeclaim: claims.map(({ name }) => name),
    ...(node && { node: [node] }),
  });
  const ofFileSystems = usedShare('node_filesystem_avail_bytes', 'node_filesystem_size_bytes', {
    node: fileSystems.map(({ node = '' }) => node),
    mountpoint: fileSystems.map(({ name }) => name),
  });
  return [claims.length && ofClaims, fileSystems.length && ofFileSystems].filter(Boolean).join(' or ');
}

/**
 * @param {Volume} volume
 * @returns {string} sentences on its growth, or ''
 */
function forecast({ growth, inodeGrowth }) {
  const sentences = [];
  if (growth?.fullAt) {
    sentences.push(
      `Grows by ${brief(bytes, growth.perHour)} an hour, and is full at about ${estimate(growth.fullAt)}.`,
    );
  }
  if (inodeGrowth?.fullAt) sentences.push(`Runs out of inodes at about ${estimate(inodeGrowth.fullAt)}.`);
  return sentences.join(' ');
}

/** @param {number} share */
const shareCell = share => [
  h('span', { class: share >= full && 'warm' }, withUnit(percent, share)),
  bar(share, share >= full),
];

/** Volumes is hidden if the view has none, or the server does not serve them. */
export class Volumes {
  /** @type {Volume[]} the fullest first */
  volumes = [];
  off = Boolean(agent);
  remark = h('div');

  /**
   * @param {Page} page
   * @param {{namespace?: string, node?: string}} scope
   */
  constructor(page, { namespace, node }) {
    this.page = page;
    this.path = namespace ? `volume/${encodeURIComponent(namespace)}` : 'volume';
    this.node = node;
    this.pace = new Pace(page.state.time, slots);
    this.chart = new QueryChart(page, 'Used share of volumes', wholePercent);
    /** @type {Table<Volume>} */
    this.table = new Table({ title: 'Volumes', sort: 'used', option: 'volumes', some: 5, columns: this.columns() });
    this.content = h('div', { class: 'pair' }, this.table.element, this.chart.element);
    this.element = h('section', { id: 'volumes', 'aria-label': 'Volumes', hidden: true }, this.content, this.remark);
  }

  /** @returns {import('./table.js').Column<Volume>[]} */
  columns() {
    /** @param {Volume} volume */
    const name = volume => [
      this.node ? fullName(volume) : volume.name,
      h('small', { class: 'below' }, forecast(volume)),
    ];
    /** @param {Volume} volume */
    const inodes = ({ inodesUsed }) => (inodesUsed ? shareCell(inodesUsed) : '–');
    return [
      { key: 'name', title: 'Volume', value: fullName, cell: name },
      { key: 'used', title: 'Used', number: true, value: v => v.used, cell: v => shareCell(v.used) },
      { key: 'free', title: 'Free', number: true, value: v => v.available, cell: v => brief(bytes, v.available) },
      {
        key: 'size',
        title: 'Size',
        number: true,
        class: 'minor',
        value: v => v.capacity,
        cell: v => brief(bytes, v.capacity),
      },
      { key: 'inodes', title: 'Inodes', number: true, value: v => v.inodesUsed, cell: inodes },
    ];
  }

  /**
   * @param {Reporter} report
   * @param {{namespace: string, name: string}[]} [pods] restricts the volumes to the claims of these pods
   */
  async update(report, pods) {
    if (this.off || pods?.length === 0) return;
    if (this.pace.due) await this.load(report, pods);
    if (this.volumes.length) await this.chart.update({ query: queryOf(this.volumes.slice(0, charted), this.node) });
  }

  /**
   * @param {Reporter} report
   * @param {{namespace: string, name: string}[]} [pods]
   */
  async load(report, pods) {
    const { end } = this.page.state.time;
    const names = pods?.slice(0, maxPods).map(({ namespace, name }) => `${namespace}/${name}`);
    const parameters = { limit: listed, ...(end && { end }), ...(this.node && { node: this.node }) };
    /** @type {Schemas['Volumes']} */
    let response;
    try {
      response = await this.page.get(this.path, { ...parameters, ...(names && { pods: names.join(',') }) });
    } catch (error) {
      const { status, message } = ownFailure(error);
      this.off = [403, 404].includes(status);
      this.pace.after(failedPart);
      if (!this.off) report('volumes', failedPart);
      this.show(!this.off && h('p', { class: 'bad' }, `The query for volumes failed: ${message}`));
      return;
    }
    const { volumes, total, coverage } = response;
    this.volumes = volumes;
    // A missing source concerns only this section, which states it.
    const ofNodes = merge([coverage]);
    this.pace.after(ofNodes);
    report('volumes', ofNodes);
    const notes = [
      total > volumes.length && `The table has the fullest ${volumes.length}.`,
      volumes.length > charted && `The chart has the fullest ${charted}.`,
      pods && pods.length > maxPods && `These are the claims of the first ${maxPods} pods.`,
    ];
    const title = count(total, 'volume') + (end ? ' at the end of this time range' : '');
    const complete = ofNodes.complete && (pods?.length ?? 0) <= maxPods;
    const csv = { name: fileName('volumes', { listed: volumes.length, total, complete }), columns: volumeColumns };
    this.table.show(volumes, { title, note: notes.filter(Boolean).join(' '), csv });
    const [lacking] = coverage.uncollected ?? [];
    this.show(
      lacking &&
        h('p', { class: 'soft' }, `Volumes of the source ${lacking.source} are missing: ${inPageZone(lacking.why)}.`),
    );
  }

  /** @param {Child} remark */
  show(remark) {
    replace(this.remark, remark);
    this.content.hidden = !this.volumes.length;
    this.element.hidden = this.content.hidden && !remark;
  }
}
