// Routes the URL fragment to a page, and keeps the page up to date.
import {send, findToken, follow, known, redeem, refusal, signIn, signOut} from './api.js';
import {audit} from './audit.js';
import {backups} from './backups.js';
import {field, form, input} from './form.js';
import {groups} from './groups.js';
import {host} from './host.js';
import {images} from './images.js';
import {machine} from './machine.js';
import {machines} from './machines.js';
import {networks} from './networks.js';
import {nodes} from './nodes.js';
import {button, changed, h} from './page.js';
import {snapshots} from './snapshots.js';
import {tasks} from './tasks.js';
import {reveal, tokens} from './tokens.js';
import {volumes} from './volumes.js';
import {plain} from './wording.js';

const main = document.getElementById('main');
const menu = document.getElementById('menu');
const PAGES = [
  [/^#\/vm\/([^/]+)\/?(.*)$/, (name, tab, gone) => machine(decodeURIComponent(name), tab, gone)],
  [/^#\/screen\/(.+)$/, (name, gone) => machine(decodeURIComponent(name), 'screen', gone)],
  [/^#\/host$/, host],
  [/^#\/networks$/, networks],
  [/^#\/volumes$/, volumes],
  [/^#\/groups$/, groups],
  [/^#\/nodes$/, nodes],
  [/^#\/images$/, images],
  [/^#\/snapshots$/, snapshots],
  [/^#\/tasks$/, tasks],
  [/^#\/backups$/, backups],
  [/^#\/tokens$/, tokens],
  [/^#\/audit$/, audit],
  [/^/, machines],
];
let leave = () => {};

let listening = false;

async function enter({token}) {
  const made = await redeem(token.trim());
  await signIn(made?.secret ?? token);
  await show();
  if (made) {
    reveal(made);
  }
}

const askForToken = () => form('Sign in', 'Sign in', enter,
  field('Token', input('token', {type: 'password', required: true}), true));

async function show() {
  await findToken();
  leave();
  // Aborted when the user leaves the page.
  const gone = new AbortController();
  leave = () => gone.abort();
  const links = [...document.querySelectorAll('nav a[href^="#"]')];
  const current = links.find((link) => link.hash === location.hash) ?? links[0];
  links.forEach((link) => { link.ariaCurrent = link === current ? 'page' : null; });
  if (!known()) {
    delete document.body.dataset.role;
    document.getElementById('caller').textContent = '';
    main.replaceChildren(h('div', {class: 'card empty'},
      h('h1', {}, refusal() ? 'Signed out' : 'No token'),
      refusal() && h('p', {class: 'bad', role: 'alert'}, refusal().replace(/^t/, 'T')),
      h('p', {}, 'Open the address that ', h('code', {}, 'queztl web'), " prints, or sign in with a valid token or an appliance's login code."),
      button('Sign in', askForToken, 'main')));
    return;
  }
  if (!listening) {
    listening = true;
    listen();
  }
  const [pattern, page] = PAGES.find(([each]) => each.test(location.hash));
  try {
    const caller = await send('GET', '/v1/whoami');
    document.body.dataset.role = caller.role;
    document.getElementById('caller').textContent = `${caller.name}, ${caller.role}`;
    const made = await page(...location.hash.match(pattern).slice(1), gone.signal);
    if (!gone.signal.aborted) {
      main.replaceChildren(...[made].flat());
      document.title = `${main.querySelector('h1')?.textContent ?? ''} · Queztl`;
    }
  } catch (error) {
    if (!gone.signal.aborted) {
      gone.abort();
      main.replaceChildren(h('div', {class: 'card empty'}, h('h1', {}, 'Cannot show this page'), h('p', {}, plain(error.message))));
    }
  }
}

/**
 * Makes the current page load its data after each VM event. A hidden tab gives up its stream, since a browser opens
 * only six connections to a server.
 */
async function listen() {
  const offline = document.getElementById('offline');
  let stream = null;
  document.addEventListener('visibilitychange', () => (document.hidden ? stream?.abort() : changed()));
  for (;;) {
    if (!document.hidden && known()) {
      stream = new AbortController();
      try {
        document.getElementById('version').textContent = (await send('GET', '/v1/version')).version;
        offline.hidden = true;
        await follow('/v1/events', (text) => text.includes('data:') && changed(), stream.signal).catch(() => {});
      } catch (error) {
        offline.hidden = error.status !== undefined;
      }
    }
    await new Promise((resolve) => setTimeout(resolve, 2000));
  }
}

document.getElementById('leave').addEventListener('click', signOut);
menu.addEventListener('click', () => { menu.ariaExpanded = menu.ariaExpanded !== 'true'; });
document.getElementById('pages').addEventListener('click', () => { menu.ariaExpanded = false; });

const THEME = 'queztl.theme';
const theme = (name) => {
  if (name) {
    document.documentElement.dataset.theme = name;
    localStorage.setItem(THEME, name);
  }
};
theme(localStorage.getItem(THEME));
document.getElementById('theme').addEventListener('click', () => {
  const dark = document.documentElement.dataset.theme
    ? document.documentElement.dataset.theme === 'dark'
    : matchMedia('(prefers-color-scheme: dark)').matches;
  theme(dark ? 'light' : 'dark');
});

window.addEventListener('hashchange', async () => {
  await show();
  main.focus({preventScroll: true});
  window.scrollTo(0, 0);
});
await show();
