// Searches PAGES, which hooks.py writes. The manual is small enough to scan, and unlike an index of
// words, a scan finds the phrases of error messages, and options such as --add-disk.
'use strict';

const ROOT = new URL('.', document.currentScript.src);
const MOST_RESULTS = 15;
const PHRASE_WORDS = 3;
// Most readers look for a task, so guides come before the reference and the internals.
const WEIGHTS = {use: 1, tutorials: .7, concepts: .7, reference: .45};
const OTHER_WEIGHT = .3;

const field = document.getElementById('search');
const results = document.getElementById('results');
let index;

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children);
  return made;
}

function loadIndex() {
  index ??= new Promise((onload, onerror) => {
    document.head.append(element('script', {src: new URL('search-index.js', ROOT), onload, onerror}));
  });
  return index;
}

/** Matches these words in a row, with any endings. */
function pattern(words) {
  const stems = words.map((word) => word.replace(/(?<=^[a-z]{4,})(ions?|ing|e[ds]?|s)$/, ''));
  return new RegExp(`(?<![a-z0-9])${stems.join('\\w*\\W+')}[a-z]*`, 'gi');
}

const count = (text, term) => text.match(term)?.length ?? 0;
const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);

/** A heading counts more than text, and each repetition less than the one before. */
function relevance(sections, term) {
  return 2 * Math.log1p(sum(sections, ({title}) => count(title, term)))
    + Math.log1p(sum(sections, ({text}) => count(text, term)));
}

/** Returns a page's score, whether it has all terms or a phrase, and its best section. */
function rate({url, sections}, terms, phrases) {
  const combined = (score) => sum(phrases, score) + sum(terms, score) / terms.length / 4;
  const names = [sections[0].title, url.replace(/.*\/|\.html$/g, '')];
  const named = (term) => names.some((name) => count(name, term));
  const has = (term) => named(term) || relevance(sections, term) > 0;
  const scores = sections.map((section) => combined((term) => relevance([section], term)));
  return {
    url,
    top: sections[0],
    best: sections[phrases.every(named) ? 0 : scores.indexOf(Math.max(...scores))],
    found: terms.every(has) || phrases.some(has),
    score: combined((term) => (named(term) ? 5 : 0) + relevance(sections, term))
      * (WEIGHTS[url.split('/')[0]] ?? OTHER_WEIGHT),
  };
}

function excerpt(text, terms) {
  const [match] = terms.flatMap((term) => [...text.matchAll(term)]);
  if (!match) {
    return [text.slice(0, 160)];
  }
  const start = text.lastIndexOf(' ', match.index - 60) + 1;
  const end = match.index + match[0].length;
  return [start ? '… ' : '', text.slice(start, match.index), element('mark', {}, match[0]), text.slice(end, end + 100), '…'];
}

function search(words) {
  const terms = words.map((word) => pattern([word]));
  // A pasted message has names that no page has, so each run of a few words counts by itself.
  const phrases = Array.from({length: Math.max(1, words.length - PHRASE_WORDS + 1)},
    (_, start) => pattern(words.slice(start, start + PHRASE_WORDS)));
  const hits = PAGES.filter(({sections}) => sections.length).map((page) => rate(page, terms, phrases))
    .filter(({found}) => found).sort((a, b) => b.score - a.score);
  return hits.slice(0, MOST_RESULTS).map(({url, top, best}) =>
    element('a', {href: new URL(`${url}#${best.anchor}`, ROOT)},
      element('strong', {}, top.title), best === top ? '' : ` › ${best.title}`,
      element('small', {}, ...excerpt(best.text, [...phrases, ...terms]))));
}

async function show() {
  try {
    await loadIndex();
    const words = field.value.toLowerCase().match(/[\w-]+/g);
    const links = words ? search(words) : [];
    results.replaceChildren(...links.length ? links : [element('p', {}, 'No page has these words.')]);
  } catch {
    index = undefined;
    results.replaceChildren(element('p', {}, 'The search index cannot be loaded. If the daemon has ended, run "queztl web" again.'));
  }
  results.hidden = !field.value.trim();
}

field.addEventListener('input', show);
field.addEventListener('focus', show);
document.addEventListener('click', ({target}) => { results.hidden ||= target !== field; });
document.addEventListener('keydown', (event) => {
  const stops = [field, ...results.querySelectorAll('a')];
  const at = stops.indexOf(event.target);
  const step = {ArrowDown: 1, ArrowUp: -1}[event.key];
  if (event.key === 'Escape') {
    results.hidden = true;
  } else if (event.key === 'Enter' && at === 0) {
    stops[1]?.click();
  } else if (event.key === '/' && at !== 0) {
    event.preventDefault();
    field.focus();
  } else if (step && at >= 0) {
    event.preventDefault();
    stops[at + step]?.focus();
  }
});
