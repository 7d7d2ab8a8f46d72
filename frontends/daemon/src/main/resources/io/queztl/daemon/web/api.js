// The daemon's API. The token arrives in the URL fragment, which is never sent to a server, and is
// shared between the open tabs of this origin.
const TOKEN = 'queztl.token';
const OTHER_TABS_MILLIS = 500;
const tabs = new BroadcastChannel(TOKEN);
let received = () => {};
tabs.onmessage = ({data}) => {
  if (data === false) {
    forget();
  } else if (data === null && known()) {
    tabs.postMessage(sessionStorage.getItem(TOKEN));
  } else if (data !== null && !known()) {
    sessionStorage.setItem(TOKEN, data);
    received();
  }
};

function forget() {
  sessionStorage.removeItem(TOKEN);
  window.dispatchEvent(new Event('hashchange'));
}

/** Makes all tabs forget the token. */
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
  sessionStorage.setItem(TOKEN, token);
}

/** Takes the token from the address, or else from another tab. */
export async function findToken() {
  const given = location.hash.match(/^#([0-9a-f]{64})(\/.*)?$/);
  if (given) {
    sessionStorage.setItem(TOKEN, given[1]);
    history.replaceState(null, '', `#${given[2] ?? '/'}`);
  } else if (!known()) {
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
    if (status === 401 && known() && options.headers.Authorization === headers().Authorization) {
      signOut(); // it has expired, or was revoked
    }
    const problem = await response.json().catch(() => ({detail: `the daemon responded with status ${status}`}));
    throw Object.assign(new Error(problem.detail), {status});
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

/**
 * Runs a task to its end, and passes its progress line and the task to the callback.
 * With `seconds` 0 it does so five times a second.
 */
export async function task(path, body, progress, seconds = 1, method = 'POST') {
  let now = await send(method, `${path}${path.includes('?') ? '&' : '?'}wait=${seconds}`, body);
  while (now.state === 'running') {
    progress(now.progress, now);
    if (seconds === 0) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
    }
    now = await send('GET', `/v1/tasks/${now.id}?wait=${seconds}`);
  }
  if (now.state === 'failed') {
    throw new Error(now.problem.detail);
  }
  return now.result;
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
