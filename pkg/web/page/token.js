// The user's bearer token, for servers that require one. It is stored only for
// this tab.
import { h } from './dom.js';

const key = 'rollcall-token';

let token = stored();

function stored() {
  try {
    return sessionStorage.getItem(key);
  } catch { // storage is disabled
    return null;
  }
}

function keep(text) {
  token = text.replace(/[^!-~]/g, ''); // a token copied from a terminal can contain line breaks
  try {
    sessionStorage.setItem(key, token);
  } catch {} // without storage, the token lasts until the page is reloaded
}

// headers returns the authentication headers.
export const headers = () => token ? { Authorization: `Bearer ${token}` } : {};

// askForToken shows a form in box, and calls done when the user submits a
// token.
export function askForToken(box, done) {
  const input = h('input', { type: 'password', required: true, autocomplete: 'off', 'aria-describedby': 'about-token' });
  box.replaceChildren(h('form', { class: 'token', onsubmit: event => {
    event.preventDefault();
    keep(input.value);
    done();
  } },
  h('h1', {}, 'Sign in'),
  token ? h('p', { role: 'alert', class: 'trouble' }, 'This token is not accepted. It may have expired.') : '',
  isSecureContext ? '' : h('p', { role: 'alert', class: 'trouble' }, 'This connection is not encrypted, so others could read your token. Use an https:// address.'),
  h('p', { id: 'about-token' }, 'This page applies your Kubernetes permissions, so it needs a token for the cluster. ', h('code', {}, 'kubectl create token NAME'),
    ' returns a token for the service account NAME. The token is discarded when you close this tab.'),
  h('label', {}, 'Token', input), h('button', {}, 'Show')));
  input.focus();
}
