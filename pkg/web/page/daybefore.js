// @ts-check
// The comparison of a view's charts with the day before.
import { ownFailure } from './api.js';
import { h, replace } from './dom.js';
import { newestSlot, stepsOf } from './history.js';
import { curve, metrics } from './ranking.js';
import { lateStart } from './retention.js';
import { day } from './state.js';
import { moment } from './units.js';

/** @param {Page} page */
export const comparesDays = page => page.state.options.compare === '1d';

/** The points of a line. */
const points = 150;

/** A DayBefore is the switch for the comparison. It reports what the earlier usage lacks. */
export class DayBefore {
  notes = h('span', { class: 'warm' });
  /** The last step of the usage that is drawn. */
  drawn = 0;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    const onchange = () => page.option('compare', comparesDays(page) ? undefined : '1d');
    const box = h('input', { type: 'checkbox', id: 'compare', checked: comparesDays(page), onchange });
    this.element = h('p', { class: 'compare' }, h('label', {}, box, ' Compare with the day before'), this.notes);
  }

  /**
   * @param {Record<string, string>} filter selects pods, as in /api/v1/top
   * @returns {Promise<Record<string, {lines: object[]}> | undefined>} the line of their sum for each metric, if a new one is due
   */
  async usage(filter) {
    const { time } = this.page.state;
    const { first, last, step } = stepsOf(time, points);
    if (!comparesDays(this.page) || last === this.drawn) return undefined;
    const start = first - day;
    const oldest = lateStart({ start, seconds: time.seconds });
    const short =
      oldest && `The history begins at ${moment(oldest)}. This comparison needs a longer retention or more time.`;
    /** @type {Schemas['Tops']} */
    let response;
    try {
      const end = Math.min(last + step - 1, newestSlot()) - day;
      response = await this.page.get('top/pods', { ...filter, start, end, step, limit: 1 });
    } catch (error) {
      replace(this.notes, `The query for the day before failed: ${ownFailure(error).message}`);
      return undefined;
    }
    const { sum, coverage } = response;
    const partial = !coverage.complete && 'Some data of the day before is missing.';
    const absent = !response.total && 'No pod is known for the day before.';
    replace(this.notes, short || partial || absent);
    this.drawn = last;
    /** @param {Metric} metric */
    const lineOf = metric => {
      const values = curve(sum?.[metric].points);
      const history = { first: (response.start ?? start) + day, step: response.step ?? step };
      return { label: 'all, the day before', color: 'text', isDotted: true, values, history };
    };
    const names = /** @type {Metric[]} */ (Object.keys(metrics));
    return Object.fromEntries(names.map(metric => [metric, { lines: [lineOf(metric)] }]));
  }
}
