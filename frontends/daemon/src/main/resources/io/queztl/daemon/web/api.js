// The daemon's API. The token arrives in the URL fragment, which is never sent to a server, and is
// shared between the open tabs of this origin.
import {warn} from './page.js';

const TOKEN = 'queztl.token';
const REFUSAL = 'queztl.refusal';
const OTHER_TABS_MILLIS = 500;
const tabs = new BroadcastChannel(TOKEN);
let received = () => {};
tabs.onmessage = ({data}) => {
  if (data === false) {
    forget();
  } else if (data === null && known()) {
    tabs.postMessage(sessionStorage.getItem(TOKEN));
  } else if (data !== null && !known() && !refusal()) {
    use(data);
    received();
  }
};

/** Why the daemon has refused this tab's last token. Such a tab takes none from the others, which may be another user's. */
export const refusal = () => sessionStorage.getItem(REFUSAL);

function use(token) {
  sessionStorage.setItem(TOKEN, token);
  sessionStorage.removeItem(REFUSAL);
}

function forget() {
  sessionStorage.removeItem(TOKEN);
  window.dispatchEvent(new Event('hashchange'));
}

/** Makes all tabs forget their tokens. */
export function signOut() {
  tabs.postMessage(false);
  forget();
}

/** Returns a new token for an appliance's login code; null for any other text. */
export async function redeem(text) {
  if (!/^[a-z2-9]{4}(-?[a-z2-9]{4}){3}$/i.test(text)) {
    return null;
  }
  return (await request('/v1/login', {method: 'POST', headers: {Authorization: `Bearer ${text}`}})).json();
}

/** Takes a token that the user has typed, if the daemon accepts it. */
export async function signIn(token) {
  await request('/v1/whoami', {headers: {Authorization: `Bearer ${encodeURIComponent(token)}`}});
  use(token);
}

/** Takes the token from the address, or else from another tab. */
export async function findToken() {
  const given = location.hash.match(/^#([0-9a-f]{64})(\/.*)?$/);
  if (given) {
    use(given[1]);
    history.replaceState(null, '', `#${given[2] ?? '/'}`);
  } else if (!known() && !refusal()) {
    await new Promise((resolve) => {
      received = resolve;
      setTimeout(resolve, OTHER_TABS_MILLIS);
      tabs.postMessage(null);
    });
  }
}

const headers = () => ({Authorization: `Bearer ${sessionStorage.getItem(TOKEN)}`});

/** Whether this tab has been given a token. */
export const known = () => sessionStorage.getItem(TOKEN) !== null;

/** The path of a VM in the API. */
export const vmPath = (vm) => `/v1/vms/${encodeURIComponent(vm.id ?? vm.name)}`;

/** Returns a successful response, or throws an error with the daemon's message and `status`. */
async function request(path, options = {headers: headers()}) {
  const response = await fetch(path, options).catch(() => {
    throw new Error("the daemon does not answer; 'queztl web' starts it.");
  });
  if (!response.ok) {
    const {status} = response;
    const problem = await response.json().catch(() => ({detail: `the daemon responded with status ${status}`}));
    const detail = status === 401 && problem.detail.includes('Authorization') ? 'the daemon does not know this token.' : problem.detail;
    if (status === 401 && known() && options.headers.Authorization === headers().Authorization) {
      sessionStorage.setItem(REFUSAL, detail);
      forget();
    }
    warn(problem.warnings);
    throw Object.assign(new Error(detail), {status});
  }
  return response;
}

/** Lets the browser save a response as a file. */
export async function download(path, name) {
  const href = URL.createObjectURL(await (await request(path)).blob());
  Object.assign(document.createElement('a'), {href, download: name}).click();
  URL.revokeObjectURL(href);
}

/** Sends a request; throws the daemon's error message if it fails. */
export async function send(method, path, body) {
  const options = {method, headers: headers()};
  if (body !== undefined) {
    options.headers['Content-Type'] = 'application/json';
    options.body = JSON.stringify(body);
  }
  const response = await request(path, options);
  return response.status === 204 ? null : response.json();
}

const POLL_MILLIS = 200;

/** What a task is doing. */
export const stepOf = ({progress}) => progress?.replace(/^queztl: /, '');

/**
 * Runs a task to its end, shows its warnings, and returns it; throws its problem unless all of it was done. Meanwhile it
 * passes the progress line and the task to the callback, with `seconds` 0 five times a second.
 */
export async function task(path, body, progress, seconds = 1, method = 'POST') {
  let now = await send(method, `${path}${path.includes('?') ? '&' : '?'}wait=${seconds}`, body);
  while (now.state === 'running') {
    progress(stepOf(now), now);
    if (seconds === 0) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
    }
    now = await send('GET', `/v1/tasks/${now.id}?wait=${seconds}`);
  }
  warn(now.warnings);
  if (now.state !== 'done') {
    throw new Error(now.summary);
  }
  return now;
}

/** Streams a response to the callback, chunk by chunk, until the signal aborts it. */
export async function follow(path, piece, signal) {
  const response = await request(path, {headers: headers(), signal});
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    piece(next.value);
  }
}

/** Opens a WebSocket. A page cannot set its headers, so the token is sent as a subprotocol. */
export function socket(path) {
  const url = new URL(path, location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const made = new WebSocket(url, ['queztl', `token.${sessionStorage.getItem(TOKEN)}`]);
  made.binaryType = 'arraybuffer';
  return made;
}
