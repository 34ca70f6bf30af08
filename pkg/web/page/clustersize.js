// @ts-check
// Whether the cluster is so large that a day of all nodes takes several seconds to read.

/** As in kubectl rollcall capacity. */
const manyNodes = 500;

export let isLarge = false;

/**
 * @param {Coverage} coverage that of any response
 * @returns {boolean} whether it is the first to show that the cluster is large
 */
export function noteSize({ expected }) {
  if (isLarge || !(expected > manyNodes)) return false;
  isLarge = true;
  return true;
}
