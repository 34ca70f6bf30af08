// @ts-check
// Commands and files for the user to copy.
import { h } from './dom.js';

/**
 * @param {string} word
 * @returns {string} the word as one argument of a shell. Names come from links and from rules, which anyone may write.
 */
const quote = word => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/**
 * @param {HTMLElement} text
 * @param {string} label
 * @returns {HTMLElement} a button that copies the text
 */
export function copyButton(text, label) {
  const onclick = async () => {
    try {
      await navigator.clipboard.writeText(text.textContent);
      button.textContent = 'Copied';
    } catch {
      // The clipboard is available only on HTTPS and localhost.
      getSelection()?.selectAllChildren(text);
      button.textContent = 'Selected: now copy it';
    }
    setTimeout(() => button.replaceChildren(label), 3000);
  };
  const button = h('button', { type: 'button', 'aria-live': 'polite', 'data-key': text.textContent, onclick }, label);
  return button;
}

/**
 * @param {string} command a line for a shell
 * @returns {HTMLElement} the command, with a button that copies it
 */
export function copyable(command) {
  const text = h('code', {}, command);
  return h('p', { class: 'command' }, text, copyButton(text, 'Copy'));
}

/**
 * @param {...string} words
 * @returns {HTMLElement} a kubectl command, with a button that copies it
 */
export const kubectl = (...words) => copyable(['kubectl', ...words].map(quote).join(' '));

/**
 * @param {Schemas['Pod']} pod
 * @returns {HTMLElement[]} the commands that help with the pod, or none if it has been deleted
 */
export function podCommands({ namespace, name, node, phase, ended, containers = [] }) {
  if (!phase || (ended && !['Succeeded', 'Failed'].includes(phase))) return [];
  const restarted = containers.filter(({ restarts }) => restarts);
  const logs = restarted.map(container => kubectl('-n', namespace, 'logs', name, '-c', container.name, '--previous'));
  if (!logs.length && node) logs.push(kubectl('-n', namespace, 'logs', name, '--all-containers'));
  return [...logs, kubectl('-n', namespace, 'describe', 'pod', name)];
}
