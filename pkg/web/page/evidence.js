// @ts-check
// The chart that explains an alert.
import { ownFailure } from './api.js';
import { h, replace } from './dom.js';
import { labelsOf, matchers } from './promql.js';
import { QueryChart } from './querychart.js';
import { bytes, plain, seconds, wholePercent } from './units.js';

const units = { bytes, seconds, share: wholePercent };

/** An AlertChart shows the series of a rule that concern some labels. */
export class AlertChart {
  /**
   * @param {Page} page
   * @param {RuleChart} chart
   * @param {ObjectRef} object
   * @param {Labels} [labels] those of an alert. Series with other values are omitted.
   */
  constructor(page, { title = 'Value of the rule', query, unit, threshold, workloadLabels }, object, labels = {}) {
    const own = labelsOf(object, workloadLabels);
    // The chart of a built-in alert selects its object. It also shows the object's other containers or disks.
    const required = query.includes('$object') ? [] : Object.entries({ ...labels, ...own });
    this.query = {
      query: query.replaceAll('$object', () => matchers(own)),
      threshold,
      keep: (/** @type {Labels} */ series) => required.every(([name, value]) => (series[name] ?? value) === value),
    };
    this.chart = new QueryChart(page, title, unit ? units[unit] : plain);
    this.element = this.chart.element;
  }

  update() {
    return this.chart.update(this.query);
  }
}

/**
 * @param {string[]} path
 * @returns {ObjectRef} the object of a view
 */
function objectAt([view, ...names]) {
  if (view === 'ns') return { namespace: names[0] };
  if (view === 'node') return { kind: 'Node', name: names[0] };
  if (view === 'pod') return { kind: 'Pod', namespace: names[0], name: names[1] };
  if (view === 'workload') return { namespace: names[0], kind: names[1], name: names[2] };
  return {};
}

/** Evidence explains the alert that the option alert names, for the object of the view. */
export class Evidence {
  /** @type {AlertChart | undefined} */
  chart;
  isLoaded = false;

  /**
   * @param {Page} page
   * @param {string} alert
   */
  constructor(page, alert) {
    this.page = page;
    this.alert = alert;
    this.element = h('section', { id: 'evidence', 'aria-label': `The alert ${alert}`, hidden: true });
  }

  async update() {
    if (!this.isLoaded) await this.load();
    await this.chart?.update();
  }

  async load() {
    const { page, alert } = this;
    const heading = h('h2', {}, `Alert ${alert}`);
    try {
      /** @type {Prometheus<Rules>} */
      const { data } = await page.get('rules', {
        'rule_name[]': alert,
        type: 'alert',
        charts: true,
        exclude_alerts: true,
      });
      const [rule] = data.groups.flatMap(({ rules }) => rules);
      const chart = rule?.chart ?? data.builtinCharts?.[alert];
      this.chart = chart && new AlertChart(page, chart, objectAt(page.state.path));
      this.isLoaded = true;
      const summary = rule ? rule.annotations?.summary : 'No rule of this name is evaluated now.';
      replace(this.element, heading, !summary?.includes('{{') && h('p', {}, summary), this.chart?.element);
    } catch (error) {
      replace(
        this.element,
        heading,
        h('p', { class: 'bad' }, `The query for its rule failed: ${ownFailure(error).message}`),
      );
    }
    this.element.hidden = false;
  }
}
