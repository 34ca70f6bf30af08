// Completion of PromQL: metrics, functions, label names and label values.
import { APIError, now } from './api.js';
import { Listbox, pause } from './listbox.js';
import { describe } from './metricquery.js';
import { search } from './metricsearch.js';
import { literal } from './promql.js';

const shown = 12; // suggestions in the list
const fetched = 1000; // values of one label
const typingPause = 400; // milliseconds before the nodes are queried for a part of a value

// lookBack limits the part of the period that is searched for labels, in
// seconds, because nodes read all of it.
const lookBack = 3600;

const aggregations = ['sum', 'avg', 'min', 'max', 'count', 'group', 'stddev', 'stdvar', 'topk', 'bottomk', 'quantile', 'count_values'];
const groupings = ['by', 'without', 'on', 'ignoring', 'group_left', 'group_right'];
const keywords = [...groupings, 'and', 'or', 'unless', 'offset', 'bool'];

// token matches a comment, a string that may lack its end, a word or an operator.
const token = /#.*|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|`[^`]*`?|[\w:.]+|[=!]~|!=|\S/g;
const isName = text => /^[a-z_:][\w:]*$/i.test(text ?? '');
const isMatch = text => ['=', '!=', '=~', '!~'].includes(text);

// isPhrase reports whether a text is several words that cannot become PromQL.
function isPhrase(text) {
  const words = text.trim().toLowerCase().split(/\s+/);
  if (words.length < 2 || !words.every(word => /^[\w:.]+$/.test(word))) return false;
  const operators = [...keywords, 'atan2'];
  const isTyping = words.length === 2 && operators.some(operator => operator.startsWith(words[1]));
  return !isTyping && !operators.includes(words[1]);
}

// contextAt returns what can be typed at the end of a text, or undefined:
// {kind, typed, metric, matchers, label, quote, regexp}. kind is name, label or
// value, and typed is the part that is already there.
export function contextAt(text) {
  if (isPhrase(text)) return { kind: 'name', typed: text };
  const matches = [...text.matchAll(token)], tokens = matches.map(([text]) => text), last = tokens.at(-1) ?? '';
  const touches = matches.at(-1)?.index + last.length === text.length;
  if (touches && last.startsWith('#')) return undefined;
  const quote = touches && /^(["'`])(?:\\.|(?!\1)[^\\])*$/s.exec(last)?.[1];
  const typed = quote ? tokens.pop().slice(1) : touches && /^[\w:.]/.test(last) ? tokens.pop() : '';
  const open = [];
  tokens.forEach((text, i) => '([{'.includes(text) ? open.push(i) : ')]}'.includes(text) && open.pop());
  const at = open.at(-1), before = tokens[at - 1], previous = tokens.at(-1);
  if (tokens[at] === '{') {
    const selector = { metric: isName(before) && !keywords.includes(before) ? before : '', matchers: tokens.slice(at + 1, Math.max(at, tokens.lastIndexOf(','))).join('') };
    if (!isMatch(previous)) return !quote && '{,'.includes(previous) ? { kind: 'label', typed, ...selector } : undefined;
    const regexp = previous.endsWith('~');
    return { kind: 'value', typed: regexp ? typed.split('|').at(-1) : typed, label: tokens.at(-2), quote, regexp, ...selector };
  }
  if (quote || tokens[at] === '[') return undefined;
  if (groupings.includes(before)) return '(,'.includes(previous) ? { kind: 'label', typed, grouping: true } : undefined;
  return !typed || isName(typed) ? { kind: 'name', typed } : undefined;
}

// A Completer suggests completions in a list while the user types in a field.
// The arrow keys select one, and Enter or Tab inserts it. If the field has only
// the search for a metric, Enter or a click calls open(metric) instead.
export class Completer {
  cache = new Map(); // promises of responses, by request
  running = new AbortController();

  constructor(page, field, list, open) {
    Object.assign(this, { page, field, open });
    this.list = new Listbox(field, list, suggestion => this.choose(suggestion));
    field.addEventListener('focus', () => this.names().catch(() => {})); // typing shows a failure
    field.addEventListener('input', () => this.suggest(false));
    for (const event of ['blur', 'pointerdown']) field.addEventListener(event, () => this.close());
    field.addEventListener('keydown', event => {
      const { selected, suggestions } = this.list;
      const chosen = !event.shiftKey && (event.key === 'Enter' ? selected : event.key === 'Tab' && (selected ?? suggestions[0]));
      if (chosen || (event.ctrlKey && event.key === ' ')) event.preventDefault();
      if (chosen && event.key === 'Tab') this.insert(chosen);
      else if (chosen) this.choose(chosen);
      else if (event.ctrlKey && event.key === ' ') this.suggest(true);
      else if (['Escape', 'Enter', 'ArrowLeft', 'ArrowRight', 'Home', 'End'].includes(event.key)) this.close();
    });
  }

  close() {
    this.running.abort();
    this.list.close();
  }

  get context() { return contextAt(this.field.value.slice(0, this.field.selectionStart)); }

  // suggest lists all metrics and functions only if it is requested.
  async suggest(requested) {
    const { context } = this;
    if (!context || (context.kind === 'name' && !context.typed && !requested)) return this.close();
    if (context.kind !== this.kind) this.list.close();
    this.kind = context.kind;
    this.running.abort();
    const { signal } = this.running = new AbortController();
    try {
      const all = await { name: this.names, label: this.labels, value: this.values }[context.kind].call(this, context, signal);
      const found = search(all, context.typed);
      const isSearch = isPhrase(this.field.value);
      const notes = found.length > shown ? ['There are more. Type more of the name.'] : [];
      if (isSearch && !found.length) notes.push('No metric has all these words in its name or help text.');
      if (!signal.aborted) this.list.show(found.slice(0, shown), notes, isSearch ? 0 : -1);
    } catch (error) {
      if (signal.aborted || this.page.end.signal.aborted) return;
      if (!(error instanceof APIError)) throw error;
      this.list.show([], [`No suggestions: ${error.message}`]);
    }
  }

  choose(suggestion) {
    const isAlone = this.context?.typed.trim() === this.field.value.trim();
    if (suggestion.type && isAlone) this.open(suggestion);
    else this.insert(suggestion);
  }

  // insert replaces the word around the caret.
  insert({ name, suffix = '' }) {
    const { field, context } = this, caret = field.selectionStart, rest = field.value.slice(caret);
    if (!context) return this.close();
    let text = name + (/^[\w:]*\s*[(=!]/.test(rest) ? '' : suffix), after = rest.match(/^[\w:]*/)[0].length;
    if (context.kind === 'value') {
      const { quote, regexp } = context, value = regexp ? literal(name) : name, mark = quote || '"';
      text = (quote ? '' : mark) + (mark === '`' ? value : value.replaceAll('\\', '\\\\').replaceAll(mark, `\\${mark}`)) + mark;
      if (quote) after = rest.match(new RegExp(`^[^${quote},}]*${quote}`))?.[0].length ?? 0;
    }
    field.setRangeText(text, caret - context.typed.length, caret + after, 'end');
    this.close();
    if (text.endsWith('="')) this.suggest(false);
  }

  async get(path, parameters = {}) {
    const key = JSON.stringify([path, parameters]);
    if (!this.cache.has(key)) this.cache.set(key, this.page.get(path, parameters));
    try {
      return (await this.cache.get(key)).data;
    } catch (error) {
      this.cache.delete(key);
      throw error;
    }
  }

  // series returns the parameters that select a metric's series.
  series(metric, ...matchers) {
    const { end = Math.floor(now() / 60) * 60 + 60, seconds } = this.page.state.time, inner = matchers.filter(Boolean).join(',');
    return { start: end - Math.min(seconds, lookBack), end, ...(metric || inner) && { 'match[]': `${metric}{${inner}}` } };
  }

  async names() {
    const [metrics, metadata, features] = await Promise.all([this.get('label/__name__/values'), this.get('metadata'), this.get('features')]);
    const functions = Object.keys(features.promql_functions).filter(name => features.promql_functions[name]);
    return [...aggregations.map(name => ({ name, about: 'aggregation' })), ...functions.map(name => ({ name, about: 'function', suffix: '(' })),
      ...metrics.map(name => describe(name, metadata)).map(metric => ({ ...metric, about: metric.help })), ...keywords.map(name => ({ name, about: 'keyword' }))];
  }

  // labels returns the labels of the selector's metric or, in a grouping, of the
  // query's first metric. Without a metric, it returns all that exist.
  async labels({ metric, grouping }) {
    if (grouping) {
      const metrics = await this.get('label/__name__/values');
      metric = this.field.value.match(token).find(word => metrics.includes(word));
    }
    const names = await this.get('labels', metric ? this.series(metric) : {});
    return names.filter(name => name !== '__name__').map(name => ({ name, about: 'label', suffix: grouping ? '' : '="' }));
  }

  async values({ metric, matchers, label, typed }, signal) {
    if (!isName(label)) return [];
    const get = more => this.get(`label/${label}/values`, { ...this.series(metric, matchers, more), limit: fetched });
    let values = await get();
    if (values.length === fetched && typed) {
      this.list.close();
      await pause(typingPause, signal);
      values = await get(`${label}=~${JSON.stringify(`.*${literal(typed)}.*`)}`);
    }
    return values.map(name => ({ name }));
  }
}
