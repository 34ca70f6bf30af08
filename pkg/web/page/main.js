// The frame around all views: routing, keyboard shortcuts and refreshing.
import { APIError, ConnectionError, TokenError, debug, get, getDebug, mayBeLong, node, now, ownFailure } from './api.js';
import { noteSize } from './clustersize.js';
import { h } from './dom.js';
import { Evidence } from './evidence.js';
import { focusTime, showHeader, showTimeError, showViews, trail } from './header.js';
import { newestSlot, resolution, untilNextSlot } from './history.js';
import { Progress } from './progress.js';
import { isRetentionUnknown, loadRetention, offeredRanges } from './retention.js';
import { addSearch } from './search.js';
import { around, between, day, daysOf, here, write } from './state.js';
import { failedPart, showCoverage, showOffline, showText, showVerdict } from './status.js';
import { askForToken } from './token.js';
import { duration } from './units.js';
import { AlertsView } from './views/alerts.js';
import { CapacityView } from './views/capacity.js';
import { DebugView } from './views/debug.js';
import { EventsView } from './views/events.js';
import { FleetView } from './views/fleet.js';
import { HealthView } from './views/health.js';
import { NamespaceView } from './views/namespace.js';
import { NodeView } from './views/node.js';
import { PodView } from './views/pod.js';
import { QueryView } from './views/query.js';
import { TargetsView } from './views/targets.js';
import { WorkloadView } from './views/workload.js';
import { WorkloadsView } from './views/workloads.js';
import { foldWarnings } from './warnings.js';
import { setZone, zone } from './zone.js';

const $ = id => document.getElementById(id);

const go = to => { location.hash = write(to); };

let page; // the current Page

/**
 * The first queries wait up to a second for the retention, because a long one would restart them.
 * @type {Promise<void> | undefined}
 */
let firstRetention;

// A Page gives a view its state, and methods for queries and links. Its
// requests are aborted when another page is shown.
class Page {
  constructor(state) {
    this.state = state;
    this.end = new AbortController();
    this.canvases = new Set(); // charts and maps, with a method draw
    this.progress = new Progress();
    /** @type {Promise<boolean>[]} for each query of several days in this update, whether the server returned an error */
    this.longFailures = [];
    this.offline = false; // whether the last query to end had no response
    this.hasFailed = false; // whether a query of this update has failed, which a view may have handled
    this.answeredAt = undefined; // the time of the last result, and the slot that was newest then
    this.slot = newestSlot();
  }

  // get queries /api/v1. The refreshes of a short range show no progress.
  get(path, parameters) {
    const query = get(path, parameters, this.end.signal);
    query.then(() => Object.assign(this, { offline: false, answeredAt: now(), slot: newestSlot() }), error => {
      this.offline = error instanceof ConnectionError;
      this.hasFailed ||= error.isTransient && !error.coverage;
    });
    if (this.state.time.seconds > day && mayBeLong(parameters)) this.longFailures.push(query.then(() => false, error => Boolean(error.status)));
    return this.drawn && this.state.time.seconds <= day ? query : this.progress.track(query);
  }

  getDebug(path) { return getDebug(path, this.end.signal); }

  // showProblems shows the number of a debug page's problems in the status line.
  showProblems(problems) { showVerdict(problems); }

  // showStatus shows a text in the status line, for a view without coverage.
  showStatus(text, verdict) {
    this.status = [text, verdict];
    if (!this.end.signal.aborted) showText(text, verdict);
  }

  // again renders the view from scratch.
  again = () => show();

  // link returns the URL of another view with the same time range.
  link(...path) { return write({ path, time: this.state.time }); }

  // linkAt returns the URL of a view of the 30 minutes around a time.
  linkAt(time, ...path) { return write({ path, time: around(time, now()) }); }

  // option changes an option of this view, and shows it again.
  option(name, value) { go({ ...here(), options: { ...here().options, [name]: value } }); }
}

function makeView() {
  const [kind, ...names] = page.state.path;
  if (kind === 'debug' && debug) return new DebugView(page, names);
  if (kind === 'node' && names.length === 1) return new NodeView(page, ...names);
  if (kind === 'ns' && names.length === 1) return new NamespaceView(page, ...names);
  if (kind === 'pod' && names.length === 2) return new PodView(page, ...names);
  if (kind === 'events' && !names.length) return new EventsView(page);
  if (kind === 'workload' && names.length === 3) return new WorkloadView(page, ...names);
  if (kind === 'health' && names.length <= 1) return new HealthView(page, ...names);
  if (kind === 'workloads' && names.length <= 1) return new WorkloadsView(page, ...names);
  if (kind === 'capacity' && !names.length) return new CapacityView(page);
  if (kind === 'alerts' && names.length <= 1 && !node) return new AlertsView(page, ...names);
  if (kind === 'targets' && !names.length && !node) return new TargetsView(page);
  if (kind === 'query' && !node) return new QueryView(page);
  return node ? new NodeView(page, node) : new FleetView(page);
}

function show() {
  performance.clearMarks('drawn');
  page?.end.abort();
  page = new Page(here());
  const known = setZone(page.state.tz), view = makeView();
  showHeader();
  if (!known) showTimeError(`The link's time zone “${page.state.tz}” is unknown. Times are in ${zone()}.`);
  const trouble = h('p', { role: 'alert', class: 'trouble', hidden: true });
  const { path, options: { alert } } = page.state;
  const evidence = alert && !node && path[0] !== 'alerts' ? new Evidence(page, alert) : undefined;
  if (evidence) view.element.querySelector('h1').after(evidence.element);
  $('main').replaceChildren(trouble, view.element, page.progress.element);
  page.showStatus('Loading…');
  // Buttons and links depend on the retention.
  const retention = loadRetention().then(changed => changed && show());
  firstRetention ??= Promise.race([retention, new Promise(resolve => setTimeout(resolve, 1000))]);
  keepUpToDate(page, view, evidence, trouble, retention);
}

// keepUpToDate refreshes a view every slot while the tab is visible. Static data
// is refreshed only while it is incomplete. The view must call report(part,
// coverage) for each kind of data that it shows.
async function keepUpToDate(mine, view, evidence, trouble, retention) {
  const parts = new Map(), failed = 'the failed query';
  let warnings = 0;
  const showParts = () => {
    if (mine.end.signal.aborted) return;
    warnings = foldWarnings(view.element);
    if (mine.offline) showOffline(mine.answeredAt);
    else if (parts.size) showCoverage(mine, parts, mine.state.time.end ?? mine.slot, warnings);
  };
  // Any part of a view may show a warning, also between two refreshes.
  new MutationObserver(() => foldWarnings(view.element) !== warnings && showParts()).observe(view.element, { childList: true, subtree: true });
  const report = (part, coverage) => {
    parts.set(part, coverage);
    if (noteSize(coverage)) showViews(); // The link to Capacity depends on it.
    showParts();
  };
  retention.then(showParts); // The line says where the history begins.
  await firstRetention;
  while (!mine.end.signal.aborted) {
    let pause = 0; // in seconds
    mine.longFailures = [];
    try {
      if (mine.offline) { // A view may have nothing to query, so this finds out whether the server is back.
        await mine.get('retention', {}).catch(ownFailure);
        if (!parts.size) mine.showStatus(...mine.status);
      }
      if (isRetentionUnknown && await loadRetention()) return show();
      mine.hasFailed = isRetentionUnknown;
      await Promise.all([view.update(report), evidence?.update()]);
      parts.delete(failed);
      if (mine.hasFailed && parts.size) parts.set(failed, failedPart);
      showParts();
      mine.drawn ??= performance.mark('drawn'); // for tests and measurements
      trouble.hidden = true;
    } catch (error) {
      if (mine.end.signal.aborted) return;
      if (error instanceof TokenError) {
        $('coverage').replaceChildren();
        askForToken($('main'), show);
        return;
      }
      if (!(error instanceof APIError)) console.error(error);
      trouble.textContent = error.message;
      trouble.hidden = false;
      if (error.coverage || parts.size) report(failed, error.coverage ?? failedPart);
      else if (mine.offline) showParts();
      else mine.showStatus('A query failed', 'incomplete');
      // A long query is expensive, so it is repeated neither while it runs nor soon after it has failed.
      const failures = await Promise.all(mine.longFailures);
      if (failures.includes(true)) pause = (daysOf(mine.state.time) - 1) * resolution;
    }
    const isStatic = !view.live && (mine.state.time.start || view.still);
    if (isStatic && trouble.hidden && !mine.offline && [...parts.values()].every(({ complete }) => complete)) return;
    await new Promise(resolve => setTimeout(resolve, 1000 * (pause + Math.max(1, untilNextSlot()))));
    if (document.hidden) await new Promise(resolve => document.addEventListener('visibilitychange', resolve, { once: true }));
  }
}

// --- Keys and buttons ---

async function copyLink() {
  const state = here();
  // Use absolute times, because a relative range would have moved when the link
  // is opened. Name the zone, so that its reader sees the same times.
  const end = state.time.end ?? now();
  const url = new URL(write({ ...state, time: state.time.end ? state.time : between(end - state.time.seconds, end), tz: zone() }), location.href).href;
  try {
    await navigator.clipboard.writeText(url);
    $('copy').textContent = 'Copied';
    setTimeout(() => { $('copy').textContent = 'Copy link'; }, 1500);
  } catch { // the clipboard is available only on HTTPS and localhost
    prompt('The link', url);
  }
}

function shift(by) {
  const state = here(), { seconds } = state.time;
  const end = (state.time.end ?? now()) + by * seconds / 2;
  const range = offeredRanges().find(offered => offered.seconds === seconds)?.range;
  if (end < now() - 60) go({ ...state, time: between(end - seconds, end) });
  else go({ ...state, time: range ? { range, seconds } : between(now() - seconds, now()) });
}

function up() {
  const { path, time } = here();
  go({ path: trail(path).at(-2)?.path ?? [], time });
}

function switchTheme() {
  const root = document.documentElement, now = root.dataset.theme || (dark.matches ? 'dark' : 'light');
  root.dataset.theme = now === 'dark' ? 'light' : 'dark';
  remember(root.dataset.theme);
  redraw();
}

const dark = matchMedia('(prefers-color-scheme: dark)');
const redraw = () => page.canvases.forEach(canvas => canvas.draw());

function remember(theme) {
  try {
    if (theme) localStorage.setItem('rollcall-theme', theme);
    return localStorage.getItem('rollcall-theme');
  } catch { // storage is disabled
    return null;
  }
}

const keys = () => new Map([
  ['/', ['Find a pod, workload, claim, node or namespace', () => search.focus()]],
  ['t', ['Go to a time, such as 03:12, 03:00-04:00, yesterday 22:00 or 90m', focusTime]],
  ...offeredRanges().map(({ range, seconds }, i) => [String(i + 1), [`The last ${duration(seconds)}`, () => go({ ...here(), time: { range, seconds } })]]),
  ['[', ['Earlier', () => shift(-1)]],
  [']', ['Later', () => shift(1)]],
  ['u', ['Up: from a pod to its namespace, from there to all nodes', up]],
  ['c', ['Copy a link to exactly this time', copyLink]],
  ['d', ['Dark or light', switchTheme]],
  ['?', ['Show this help', help]],
]);

function help() {
  $('help').replaceChildren(h('h2', {}, 'Keys'), h('dl', {}, [...keys()].map(([key, [what]]) => [h('dt', {}, h('kbd', {}, key)), h('dd', {}, what)])),
    h('p', {}, 'Drag over a chart to select a time range.'), h('form', { method: 'dialog' }, h('button', {}, 'Close')));
  $('help').showModal();
}

document.addEventListener('keydown', event => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest('input, textarea, select, dialog') || !keys().has(event.key)) return;
  event.preventDefault();
  keys().get(event.key)[1]();
});

const search = addSearch($('search'));

document.documentElement.dataset.theme = remember() ?? '';
$('copy').addEventListener('click', copyLink);
$('theme').addEventListener('click', switchTheme);
$('keys').addEventListener('click', help);
dark.addEventListener('change', redraw);
addEventListener('optionchange', showHeader);
addEventListener('hashchange', () => {
  const before = page.state.path.join('/');
  show();
  if (page.state.path.join('/') !== before) scrollTo(0, 0);
});
show();
