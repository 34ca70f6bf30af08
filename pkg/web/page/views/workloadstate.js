// @ts-check
// The current state with which the view of a workload opens.
import { ownFailure } from '../api.js';
import { copyable } from '../commands.js';
import { h, replace } from '../dom.js';
import { autoscalerState, lastSuccessText, nextRunText, readyText, readyTone, runningVersion } from '../health.js';
import { count, moment } from '../units.js';

/** @typedef {import('../health.js').Autoscaler} Autoscaler */

export class WorkloadState {
  /** @type {WorkloadHealth | undefined} unless the workload is gone or unknown */
  current;
  element = h('div', { id: 'state' });
  /** The offer to undo a rollout, which belongs below the problems. */
  undo = h('div', { id: 'undo' });

  /**
   * @param {Page} page
   * @param {{namespace: string, kind: string, name: string}} workload
   */
  constructor(page, { namespace, kind, name }) {
    this.page = page;
    this.path = `health/${encodeURIComponent(namespace)}`;
    this.parameters = { workload: `${kind}/${name}`, cached: true };
  }

  async update() {
    try {
      /** @type {Schemas['Healths']} */
      const response = await this.page.get(this.path, this.parameters);
      [this.current] = response.health;
    } catch (error) {
      const { message } = ownFailure(error);
      this.current = undefined;
      replace(this.element, h('p', { class: 'bad' }, `The query for the current state failed: ${message}`));
      replace(this.undo);
      return;
    }
    const { current } = this;
    const when = this.page.state.time.end ? h('li', { class: 'soft' }, 'Now:') : '';
    replace(this.element, current && h('ul', {}, when, facts(current)));
    if (this.undo.dataset.command === (current?.undo ?? '')) return; // The user may have selected it.
    this.undo.dataset.command = current?.undo ?? '';
    replace(this.undo, current && offerUndo(current));
  }
}

/**
 * @param {WorkloadHealth} workload
 * @returns {Child}
 */
function facts(workload) {
  const { readiness, pods, schedule, lastRollout, autoscalers = [], restarts } = workload;
  /** @param {...Child} content */
  const item = (...content) => h('li', {}, content);
  const size = pods === undefined ? 'The pods are unknown' : count(pods, 'pod');
  const version = runningVersion(workload);
  const since = workload.version?.update ? '. Last rollout:' : ', since';
  const runs = schedule ? [lastSuccessText(schedule), nextRunText(schedule)] : [];
  return [
    item(h('b', { class: readyTone(readiness) }, readyText(readiness) || size)),
    runs.map(text => text && item(text)),
    version &&
      item(
        'Version ',
        h('b', { title: version.title }, version.text),
        lastRollout ? `${since} ${moment(lastRollout)}` : '',
      ),
    autoscalers.map(one => item('Autoscaler ', h('b', { class: one.trouble && 'warm' }, autoscalerState(one)))),
    restarts ? item(h('b', {}, count(restarts, 'restart'))) : '',
  ];
}

/**
 * @param {WorkloadHealth} workload
 * @returns {Child}
 */
function offerUndo({ undo, lastRollout = 0 }) {
  const gitOps = 'If a GitOps tool manages the workload, revert the change there instead.';
  return undo && [h('p', {}, `To undo the rollout of ${moment(lastRollout)}, run this. ${gitOps}`), copyable(undo)];
}
