// The daemon's API. The token comes behind the # of the address, which no server sees, and stays
// in the open tabs of this origin.
const TOKEN = 'queztl.token';
const OTHER_TABS_MILLIS = 500;
const tabs = new BroadcastChannel(TOKEN);
let received = () => {};
tabs.onmessage = ({data}) => {
  if (data === null && known()) {
    tabs.postMessage(sessionStorage.getItem(TOKEN));
  } else if (data !== null && !known()) {
    sessionStorage.setItem(TOKEN, data);
    received();
  }
};

/** Takes the token from the address, or else from another tab. */
export async function findToken() {
  const given = location.hash.match(/^#([0-9a-f]{64})$/);
  if (given) {
    sessionStorage.setItem(TOKEN, given[1]);
    history.replaceState(null, '', '#/');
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

async function failure(response) {
  try {
    return new Error((await response.json()).detail);
  } catch {
    return new Error(`the daemon says ${response.status}`);
  }
}

/** Asks for something; the error of a refusal has the daemon's sentence. */
export async function ask(method, path, body) {
  const options = {method, headers: headers()};
  if (body !== undefined) {
    options.headers['Content-Type'] = 'application/json';
    options.body = JSON.stringify(body);
  }
  const response = await fetch(path, options);
  if (!response.ok) {
    throw await failure(response);
  }
  return response.status === 204 ? null : response.json();
}

/** Has a task done; told each time that it says how far it is. */
export async function task(path, body, progress) {
  let now = await ask('POST', `${path}${path.includes('?') ? '&' : '?'}wait=1`, body);
  while (now.state === 'running') {
    progress(now.progress);
    now = await ask('GET', `/v1/tasks/${now.id}?wait=2`);
  }
  if (now.state === 'failed') {
    throw new Error(now.problem.detail);
  }
  return now.result;
}

/** Passes on the pieces of an answer that does not end, until the signal says so. */
export async function follow(path, piece, signal) {
  const response = await fetch(path, {headers: headers(), signal});
  if (!response.ok) {
    throw await failure(response);
  }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    piece(next.value);
  }
}

/** A WebSocket, whose headers a page cannot choose: the token is one of its protocols. */
export function socket(path) {
  const url = new URL(path, location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const made = new WebSocket(url, ['queztl', `token.${sessionStorage.getItem(TOKEN)}`]);
  made.binaryType = 'arraybuffer';
  return made;
}
