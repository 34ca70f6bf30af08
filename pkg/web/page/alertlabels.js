// @ts-check
// The labels that distinguish alerts of one name.
import { objectOf } from './promql.js';

/**
 * Selects the labels in which the alerts of one name and object differ. An alert without an object also keeps the
 * others, because only they describe its subject.
 * @param {{labels: Labels}[]} alerts
 * @param {string[]} [shown] the names of further labels that a row already shows
 * @returns {Map<Labels, string>} a text for the labels of each alert, which may be empty
 */
export function distinguishingLabels(alerts, shown = []) {
  const omitted = new Set(['alertname', 'namespace', ...shown]);
  const sets = alerts.map(({ labels }) => labels);
  const groups = Map.groupBy(sets, labels => JSON.stringify([labels.alertname, objectOf(labels)]));
  /** @type {Map<Labels, string>} */
  const texts = new Map();
  for (const alike of groups.values()) {
    const hasObject = Boolean(objectOf(alike[0]).name);
    for (const labels of alike) {
      const selected = Object.keys(labels).filter(name => {
        if (omitted.has(name)) return false;
        const isSubject = !hasObject && name !== 'severity';
        return isSubject || alike.some(other => other[name] !== labels[name]);
      });
      texts.set(labels, selected.map(name => `${name}=${labels[name]}`).join(', '));
    }
  }
  return texts;
}
