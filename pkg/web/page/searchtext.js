// @ts-check
// The meanings of a text in the search field, which may name an object as kubectl does.

/**
 * @typedef {object} Reading
 * @property {string} text A part of NAME or NAMESPACE/NAME.
 * @property {string[]} [kinds] The kinds that may match, in lower case. The default is all.
 */

/** The short name of each built-in kind. */
const shortNames = new Map([
  ['pod', 'po'],
  ['node', 'no'],
  ['namespace', 'ns'],
  ['deployment', 'deploy'],
  ['statefulset', 'sts'],
  ['daemonset', 'ds'],
  ['replicaset', 'rs'],
  ['cronjob', 'cj'],
  ['job', 'job'],
  ['persistentvolumeclaim', 'pvc'],
]);

/** These kinds have a view only if they have no owner. The names of their pods begin with their own. */
const mostlyOwned = ['replicaset', 'job'];

/** Matches KIND/NAME and KIND NAME. A kind may have its group, as in deployments.apps. */
const kindAndName = /^([a-z0-9]+)(?:\.[a-z0-9.-]+)?[/ ](\S+)$/;

/** Matches kubectl's flag for a namespace. */
const namespaceFlag = /(?:^| )(?:-n|--namespace)[ =](\S+)/;

/**
 * @param {string} typed in lower case
 * @returns {Reading[]} the likelier first. In a/b, a may be a kind or a namespace.
 */
export function readingsOf(typed) {
  const line = typed.replace(/\s+/g, ' ');
  const namespace = line.match(namespaceFlag)?.[1];
  const text = line.replace(namespaceFlag, '').trim();
  /** @param {string} name */
  const qualified = name => (namespace ? `${namespace}/${name}` : name);
  const plain = { text: qualified(text) };
  const [, prefix, name] = text.match(kindAndName) ?? [];
  if (!prefix) return [plain];
  const singular = prefix.replace(/s$/, '');
  const [kind] = [...shortNames].find(([long, short]) => long === singular || short === prefix) ?? [];
  if (!kind) return [plain, { text: qualified(name), kinds: [prefix, singular] }];
  const isNamespaced = kind !== 'node' && kind !== 'namespace';
  const kinds = mostlyOwned.includes(kind) ? [kind, 'pod'] : [kind];
  return [{ text: isNamespaced ? qualified(name) : name, kinds }, plain];
}
