// @ts-check
// Finds names from words in any order.

/** Words that the authors of metrics use for the same thing. */
const synonyms = [
  ['latency', 'duration'],
  ['error', 'errors', 'fail', 'failures'],
  ['ram', 'memory'],
  ['disk', 'filesystem', 'volume'],
];

/** A shorter word must be a whole word of a help text, because it is a part of almost any. */
const minLength = 3;

/** How well a word matches. A lower cost is better. */
const costs = { startOfPart: 0, synonym: 2, inName: 3, inHelp: 4, abbreviation: 5 };

/** @param {string} text */
const partsOf = text =>
  text
    .replace(/([a-z])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[^\p{L}\d]+/u);

/**
 * @param {string} word
 * @param {string[]} parts
 * @returns {boolean} whether the word consists of the starts of some parts, as httpdur does of http_request_duration
 */
function abbreviates(word, parts) {
  const matched = new Set([0]);
  for (const part of parts) {
    for (const from of [...matched]) {
      for (let to = from + 2; to <= word.length && part.startsWith(word.slice(from, to)); to++) matched.add(to);
    }
  }
  return matched.has(word.length);
}

/**
 * @param {string} word
 * @param {{name: string, help?: string}} item
 * @returns {number} Infinity if it does not match
 */
function costOf(word, { name, help = '' }) {
  const parts = partsOf(name);
  /** @param {string} start */
  const startsPart = start => parts.some(part => part.startsWith(start));
  if (startsPart(word)) return costs.startOfPart;
  if (synonyms.find(group => group.includes(word))?.some(startsPart)) return costs.synonym;
  if (name.toLowerCase().includes(word)) return costs.inName;
  if (word.length < minLength) return partsOf(help).includes(word) ? costs.inHelp : Infinity;
  if (help.toLowerCase().includes(word)) return costs.inHelp;
  return abbreviates(word.replaceAll('_', ''), parts) ? costs.abbreviation : Infinity;
}

/**
 * @template {{name: string, help?: string}} Item
 * @param {Item[]} items
 * @param {string} text
 * @returns {Item[]} those that match all words of the text, best first
 */
export function search(items, text) {
  const lower = text.trim().toLowerCase();
  if (!lower) return items;
  const words = lower.split(/\s+/);
  /** @param {Item} item */
  const rankOf = item => {
    if (item.name === text) return -2;
    if (item.name.toLowerCase().startsWith(lower)) return -1;
    const total = words.reduce((sum, word) => sum + costOf(word, item), 0);
    const isRecorded = item.name.includes(':');
    return total + Number(isRecorded);
  };
  const ranked = items.map(item => ({ item, rank: rankOf(item) })).filter(({ rank }) => rank < Infinity);
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
