// Queries to the server. URLs are relative, so that the page works under any path.
import { day } from './state.js';
import { headers } from './token.js';
import { inPageZone } from './units.js';

const meta = name => document.querySelector(`meta[name=${name}]`)?.content;

// node is the server's node if the server is an agent, and otherwise empty.
export const node = meta('node');
export const server = node ? 'agent' : 'aggregator';
// debug reports whether the server has debug pages, too.
export const debug = meta('debug') === 'true';
// states reports whether the server has workloads and events.
export const states = meta('states') !== 'false';
// scrapes reports whether the server scrapes the targets of monitors.
export const scrapes = meta('targets') === 'true';
// full is the used share at which a resource counts as hot.
export const full = Number(meta('full'));

export class APIError extends Error {
  /**
   * @param {string} message
   * @param {number} status
   * @param {Coverage} [coverage]
   */
  constructor(message, status, coverage) {
    super(inPageZone(String(message)));
    this.status = status;
    this.coverage = coverage;
  }

  // isTransient reports whether the same query may succeed later.
  get isTransient() { return this.status === 429 || (this.status >= 500 && this.status !== 501); }
}

// A TokenError means that the server requires a valid bearer token.
export class TokenError extends APIError {}

// A ConnectionError means that the server did not respond.
export class ConnectionError extends APIError {}

/**
 * @param {unknown} error
 * @returns {APIError} the error, if it concerns only its own query
 * @throws the error, if it concerns the whole view
 */
export function ownFailure(error) {
  if (!(error instanceof APIError) || error instanceof TokenError || error instanceof ConnectionError) throw error;
  return error;
}

// The page uses the server's clock, because the browser's may be wrong. ahead
// is the server's offset in milliseconds.
let ahead = 0;

// now returns the server's time in Unix seconds.
export const now = () => (Date.now() + ahead) / 1000;

// These limit a request, in milliseconds, because a connection may have died while
// the computer slept. A server takes up to two minutes for more than a day.
const shortTimeout = Math.max(30_000, Number(meta('timeout') ?? 0) + 5000);
const longTimeout = Math.max(130_000, shortTimeout);

/**
 * @param {{window?: number, start?: number, end?: number, query?: string}} parameters
 * @returns {boolean} whether a query may read more than a day. PromQL may do so in any range.
 */
export function mayBeLong({ window, start, end = now(), query }) {
  return Boolean(query) || (window ?? end - (start ?? end)) > day;
}

async function request(url, signal, timeout = shortTimeout) {
  let response, text;
  try {
    // With no-cache, the browser revalidates its cached response.
    response = await fetch(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeout)].filter(Boolean)), cache: 'no-cache', headers: headers() });
    text = await response.text();
  } catch (error) {
    if (error.name === 'AbortError') throw error;
    throw new ConnectionError(`The ${server} does not respond. If you use kubectl port-forward, start it again.`, response?.status ?? 0);
  }
  const date = Date.parse(response.headers.get('Date'));
  // The header has whole seconds.
  if (Math.abs(date - Date.now()) > 2000) ahead = date - Date.now();
  if (response.status === 401 && response.headers.get('WWW-Authenticate') === 'Bearer') throw new TokenError('Authentication is required.', 401);
  let body;
  try {
    body = JSON.parse(text);
  } catch { // a proxy may have returned its own page
    throw new ([502, 504].includes(response.status) ? ConnectionError : APIError)(/^\s*(<|$)/.test(text) ? `The response is not from the ${server}. Its status is ${response.status}.` : text.trim().slice(0, 500), response.status);
  }
  const message = body.error?.message ?? body.error ?? body.message; // the Prometheus API has a string
  // A single sign-on proxy returns no message, and redirects to the login only
  // when the page is reloaded.
  if (response.status === 401 && !message) throw new APIError('You are not signed in any more. Reload the page.', 401);
  if (!response.ok) throw new APIError(message ?? response.statusText, response.status, body.coverage);
  return body;
}

// get queries /api/v1 and returns the parsed response. It throws an APIError.
export const get = (path, parameters, signal) =>
  request(`api/v1/${path}?${new URLSearchParams(parameters)}`, signal, mayBeLong(parameters) || /^(growth|volume|rules\/replay)/.test(path) ? longTimeout : shortTimeout);

/**
 * @param {Time} time
 * @returns {Record<string, number>} the parameters that select it
 */
export const period = ({ start, end, seconds }) => start ? { start, end } : { window: seconds };

// getDebug returns the JSON of a debug page. It throws an APIError.
export const getDebug = (path, signal) => request(`debug/${path}?format=json`, signal);
