// Routes the URL fragment to a page, and keeps the page up to date.
import {send, findToken, follow, known} from './api.js';
import {changed, h, notify} from './page.js';
import {images, snapshots} from './stores.js';
import {groups} from './groups.js';
import {machine} from './machine.js';
import {machines} from './machines.js';
import {nodes} from './nodes.js';

const main = document.getElementById('main');
const PAGES = [
  [/^#\/vm\/(.+)$/, (name, gone) => machine(decodeURIComponent(name), gone)],
  [/^#\/screen\/(.+)$/, (name, gone) => machine(decodeURIComponent(name), gone, 'Screen')],
  [/^#\/groups$/, groups],
  [/^#\/nodes$/, nodes],
  [/^#\/images$/, images],
  [/^#\/snapshots$/, snapshots],
  [/^/, machines],
];
let leave = () => {};

let listening = false;

async function show() {
  await findToken();
  leave();
  // Aborted when the user leaves the page.
  const gone = new AbortController();
  leave = () => gone.abort();
  for (const link of document.querySelectorAll('header nav a')) {
    const here = link.getAttribute('href') === (location.hash || '#/');
    link.toggleAttribute('aria-current', here);
  }
  if (!known()) {
    main.replaceChildren(h('div', {class: 'card empty'},
      h('h1', {}, 'No token'), h('p', {}, 'Open the address that ', h('code', {}, 'queztl web'), ' prints.')));
    return;
  }
  if (!listening) {
    listening = true;
    send('GET', '/v1/version').then(listen, (error) => {
      listening = false;
      notify(error.message, true);
    });
  }
  const [pattern, page] = PAGES.find(([each]) => each.test(location.hash));
  try {
    const made = await page(...location.hash.match(pattern).slice(1), gone.signal);
    if (!gone.signal.aborted) {
      main.replaceChildren(...[made].flat());
      document.title = `${main.querySelector('h1')?.textContent ?? ''} · Queztl`;
    }
  } catch (error) {
    main.replaceChildren(h('div', {class: 'card empty'}, h('h1', {}, 'Cannot show this page'), h('p', {}, error.message)));
  }
}

/** Dispatches a 'vms' event to the current page for each VM event. */
async function listen() {
  for (;;) {
    try {
      await follow('/v1/events', (text) => {
        if (text.includes('data:')) {
          changed();
        }
      });
    } catch {
      // The daemon may come back.
    }
    await new Promise((resolve) => setTimeout(resolve, 2000));
    changed();
  }
}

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
