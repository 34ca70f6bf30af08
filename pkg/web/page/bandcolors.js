// @ts-check
// The colours of the bands in stacked charts.

/** The style sheet defines them. */
export const bandColors = ['band1', 'band2', 'band3', 'band4', 'band5', 'band6', 'band7', 'band8'];

/** The number of colours that are used first, because they are the easiest to tell apart. */
const preferred = 6;

/** @type {Map<string, string>} The last colour of each part, which it keeps in other time ranges and views. */
const remembered = new Map();

/**
 * @param {string[]} keys the parts of all charts of a view, at most as many as there are colours
 * @returns {Map<string, string>} another colour for each part
 */
export function assignColors(keys) {
  const free = new Set(bandColors);
  /** @type {Map<string, string>} */
  const assigned = new Map();
  /** @param {(key: string) => string | undefined} wish */
  const assign = wish => {
    for (const key of keys.filter(one => !assigned.has(one))) {
      const color = wish(key);
      if (color && free.delete(color)) assigned.set(key, color);
    }
  };
  assign(key => remembered.get(key));
  // A colour that follows from the name is mostly the same after a reload, and for other users.
  assign(key => bandColors[[...key].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % preferred]);
  assign(() => [...free][0]);
  for (const [key, color] of assigned) remembered.set(key, color);
  return assigned;
}
