// @ts-check
// The name of the cluster.

/** @type {Promise<string> | undefined} */
let name;

async function load() {
  try {
    const response = await fetch('web/cluster.json');
    return String((await response.json()).name);
  } catch {
    name = undefined; // The next call tries again. The view reports if the server is down.
    return '';
  }
}

/** @returns {Promise<string>} the name, or '' if it is unknown */
export function clusterName() {
  name ??= load();
  return name;
}
