// The notice that appears while a view's queries take long.
import { h } from './dom.js';

/** The time until the notice appears, and between its updates, in milliseconds. */
const tick = 1000;

/** A Progress counts the queries since the last moment at which none was running. */
export class Progress {
  started = 0;
  finished = 0;
  timer = 0;
  text = h('span');
  // A server does not report how far a query is, so the bar has no value.
  element = h('p', { id: 'progress', hidden: true }, h('progress', { 'aria-label': 'Loading' }), this.text);

  /**
   * @template T
   * @param {Promise<T>} query
   * @returns {Promise<T>} the result of the query
   */
  async track(query) {
    if (!this.started) {
      const began = performance.now();
      this.timer = setInterval(() => this.show(performance.now() - began), tick);
    }
    this.started++;
    try {
      return await query;
    } finally {
      this.finished++;
      setTimeout(() => this.hideIfDone()); // The result may cause another query.
    }
  }

  /** @param {number} elapsed in milliseconds */
  show(elapsed) {
    const done = this.started > 1 ? `${this.finished} of ${this.started} queries done, ` : '';
    this.text.textContent = `Loading: ${done}${Math.round(elapsed / 1000)} s`;
    this.element.hidden = false;
  }

  hideIfDone() {
    if (this.finished < this.started) return;
    clearInterval(this.timer);
    this.started = 0;
    this.finished = 0;
    this.element.hidden = true;
  }
}
