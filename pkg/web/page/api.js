// Queries to the server. URLs are relative, so that the page works under any path.
import { h } from './dom.js';
import { day } from './state.js';
import { headers } from './token.js';

const meta = name => document.querySelector(`meta[name=${name}]`)?.content;

// node is the server's node if the server is an agent, and otherwise empty.
export const node = meta('node');
const server = node ? 'agent' : 'aggregator';
// debug reports whether the server has debug pages, too.
export const debug = meta('debug') === 'true';
// states reports whether the server has workloads and events.
export const states = meta('states') !== 'false';
// scrapes reports whether the server scrapes the targets of monitors.
export const scrapes = meta('targets') === 'true';

export class APIError extends Error {
  constructor(message, status, coverage) {
    super(message);
    this.status = status;
    this.coverage = coverage;
  }
}

// A TokenError means that the server requires a valid bearer token.
export class TokenError extends APIError {}

// The page uses the server's clock, because the browser's may be wrong. ahead
// is the server's offset in milliseconds.
let ahead = 0;

// now returns the server's time in Unix seconds.
export const now = () => (Date.now() + ahead) / 1000;

// These limit a request, in milliseconds, because a connection may have died while
// the computer slept. A server takes up to two minutes for more than a day.
const shortTimeout = 30_000, longTimeout = 130_000;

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
    throw new APIError(`The ${server} does not respond. If you use kubectl port-forward, start it again.`, response?.status ?? 0);
  }
  const date = Date.parse(response.headers.get('Date'));
  // The header has whole seconds.
  if (Math.abs(date - Date.now()) > 2000) ahead = date - Date.now();
  if (response.status === 401 && response.headers.get('WWW-Authenticate') === 'Bearer') throw new TokenError('Authentication is required.', 401);
  let body;
  try {
    body = JSON.parse(text);
  } catch { // a proxy may have returned its own page
    throw new APIError(/^\s*(<|$)/.test(text) ? `The response is not from the ${server}. Its status is ${response.status}.` : text.trim().slice(0, 500), response.status);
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
  request(`api/v1/${path}?${new URLSearchParams(parameters)}`, signal, mayBeLong(parameters) ? longTimeout : shortTimeout);

// period returns the parameters that select a time range.
export const period = ({ start, end, seconds }) => start ? { start, end } : { window: seconds };

// getDebug returns the JSON of a debug page. It throws an APIError.
export const getDebug = (path, signal) => request(`debug/${path}?format=json`, signal);

// download handles clicks on file links, because browsers do not send the token
// with them.
export async function download(event) {
  const { href, download } = event.currentTarget;
  if (!headers().Authorization) return;
  event.preventDefault();
  const response = await fetch(href, { headers: headers() });
  if (!response.ok) return location.reload(); // the reloaded page shows the error
  const file = URL.createObjectURL(await response.blob());
  h('a', { href: file, download }).click();
  URL.revokeObjectURL(file);
}
