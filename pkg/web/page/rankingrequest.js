// @ts-check
// The requests to /api/v1/top for the table and the charts of a breakdown.
import { APIError, period } from './api.js';
import { resolution, stepFor } from './history.js';
import { order } from './ranking.js';

/** The number of steps that a chart has at most. */
export const points = 150;

/** The number of bands in one chart. The parameter also returns as many items for each order. */
export const maxBands = 6;

/** The highest limit of /api/v1/top. */
export const maxLimit = 1000;

/** The rows that are loaded for a part of the cluster. Its view also uses the rows that the table does not show. */
const rowsOfPart = 100;

/** In seconds. A ranking of at most this time needs no search for peaks. */
const hour = 3600;

/** @typedef {Record<string, string | number>} Query */

/**
 * @typedef {object} TableState
 * @property {string} sort The key of a column.
 * @property {boolean} descending
 * @property {number} some The number of rows to show.
 */

/** A RankingRequest ranks one kind of part in the page's time range. */
export class RankingRequest {
  /**
   * @param {Page} page
   * @param {string} of the level of /api/v1/top
   * @param {Record<string, string>} filter further parameters
   */
  constructor(page, of, filter) {
    this.page = page;
    this.of = of;
    this.filter = filter;
    this.isOfCluster = Object.keys(filter).length === 0;
    this.isOfGroups = of === 'namespaces' || of === 'workloads';
    // The aggregator has these cached, or reads them in one run. Other orders and filters then need no request.
    this.loadsAll = of === 'namespaces' && page.state.time.seconds <= hour;
  }

  /**
   * @param {TableState} table
   * @returns {boolean} whether the server's first items are the table's first rows. The server lists the highest
   *   values first, and sorts by namespace before name.
   */
  followsOrder({ sort, descending }) {
    if (order(sort).sort !== 'name') return descending;
    const hasNamespaces = (this.of === 'workloads' || this.of === 'pods') && !this.filter.namespace;
    return !descending && !hasNamespaces;
  }

  /**
   * @param {TableState} table
   * @returns {{sort: string, by: string, limit: number}} the parameters for its rows
   */
  forTable(table) {
    const needsAll = this.loadsAll || !this.followsOrder(table);
    const rows = this.isOfCluster ? table.some : Math.max(table.some, rowsOfPart);
    return { ...order(table.sort), limit: needsAll ? maxLimit : Math.min(rows, maxLimit) };
  }

  /**
   * @param {string} metric
   * @returns {{sort: string, by: string}} the order that selects the bands of its chart
   */
  forChart(metric) {
    if (this.page.state.time.start) return { sort: metric, by: 'change' };
    // The CPU peaks of pods rarely coincide, so finding the highest groups would need the curves of most.
    const isCostly = metric === 'cpu' && this.isOfGroups && this.isOfCluster;
    return { sort: metric, by: isCostly ? 'mean' : 'peak' };
  }

  /**
   * @param {Query} query
   * @param {string[]} [charts] the metrics whose bands the response should have too
   * @returns {Promise<Schemas['Tops'] & {hasBands: boolean}>}
   */
  async get(query, charts = []) {
    const { time } = this.page.state;
    const step = stepFor(time.seconds, points);
    const required = { ...this.filter, step, ...periodOf(time, step), ...query };
    const hasBands = this.isOfGroups && !this.loadsAll && charts.length > 0;
    const also = charts.map(metric => `${metric}:${this.forChart(metric).by}`).join(',');
    // The page shows no percentile.
    const optional = { p95: 'means', ...(hasBands && { also }) };
    try {
      return { ...(await this.page.get(`top/${this.of}`, { ...required, ...optional })), hasBands };
    } catch (error) {
      // During an update, an aggregator of an earlier release may reject the optional parameters.
      if (!(error instanceof APIError) || error.status !== 400) throw error;
      return { ...(await this.page.get(`top/${this.of}`, required)), hasBands: false };
    }
  }
}

/**
 * The server rounds the start down to the step, so the last hour would often have one slot too many.
 * @param {Time} time
 * @param {number} step
 * @returns {Record<string, number>} the parameters that select the time
 */
function periodOf(time, step) {
  const isLastHour = !time.start && time.seconds === hour;
  return isLastHour && step > resolution ? { window: hour - resolution } : period(time);
}
