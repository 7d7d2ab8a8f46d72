// Charts of the load that the daemon has recorded.
import {send} from './api.js';
import {select} from './form.js';
import {bytes, fill, h, keepCurrent, percent} from './page.js';

const HOUR_SECONDS = 3600;
const RANGES = [['120', 'Last 2 minutes'], ['900', 'Last 15 minutes'], ['3600', 'Last hour']];
const RANGE = 'queztl.range';

const rate = (value) => `${bytes(value)}/s`;
const binaryTop = (most) => 2 ** Math.ceil(Math.log2(Math.max(most, 1024)));
const percentTop = (most) => [10, 20, 50].find((top) => most <= top) ?? Math.ceil(most / 100) * 100;

/** `series` has a name for each member of a point that is drawn; `top` rounds the largest value up for the scale. */
const KINDS = [
  {title: 'CPU, of one core', series: {cpuPercent: ''}, format: percent, top: percentTop},
  {title: 'Host memory', series: {residentBytes: ''}, format: bytes, top: binaryTop},
  {title: 'Network', series: {netReceived: 'in', netSent: 'out'}, format: rate, top: binaryTop},
  {title: 'Disk', series: {diskRead: 'read', diskWritten: 'write'}, format: rate, top: binaryTop},
];

function shape(tag, attributes) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  Object.entries(attributes).forEach(([name, value]) => element.setAttribute(name, value));
  return element;
}

const clock = (time) => new Date(time).toLocaleTimeString(undefined, {hourCycle: 'h23'});

/** Splits points at the gaps, in which the VM did not run. Each run starts at the start of its first interval. */
function runs(points) {
  const all = [];
  points.forEach((point, i) => {
    const start = point.time - point.millis;
    if (start !== points[i - 1]?.time) {
      all.push([{...point, time: start}]);
    }
    all.at(-1).push(point);
  });
  return all;
}

function chart({title, series, format, top}) {
  const members = Object.keys(series);
  const svg = shape('svg', {viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img'});
  const caption = h('figcaption');
  const scale = h('div', {class: 'scale'});
  const times = h('div', {class: 'times'});
  let data = null;
  let pointer = null; // from 0 to 1, while it is over the chart
  const draw = () => {
    const {points, from, to} = data;
    const most = Math.max(0, ...points.flatMap((point) => members.map((member) => point[member])));
    const limit = top(most);
    const x = (point) => (100 * (point.time - from) / (to - from)).toFixed(2);
    const paths = members.flatMap((member, i) => runs(points).flatMap((run) => {
      const line = `M${run.map((point) => `${x(point)} ${(100 - 100 * point[member] / limit).toFixed(1)}`).join('L')}`;
      return [shape('path', {class: `area series${i}`, d: `${line}V100H${x(run[0])}Z`}), shape('path', {class: `edge series${i}`, d: line})];
    }));
    const pointed = pointer === null ? null : points.find((point) => point.time >= from + pointer * (to - from));
    svg.replaceChildren(shape('path', {class: 'grid', d: 'M0 0H100M0 50H100M0 100H100'}), ...paths,
      pointed ? shape('path', {class: 'cursor', d: `M${x(pointed)} 0V100`}) : '');
    svg.ariaLabel = `${title}: at most ${format(most)}`;
    const point = pointed ?? points.at(-1);
    fill(caption, [h('span', {}, pointed ? clock(pointed.time) : title), ...members.map((member, i) =>
      h('strong', {class: `series${i}`}, `${series[member]} ${point ? format(point[member]) : '–'}`))]);
    fill(scale, [limit, limit / 2, 0].map((value) => h('span', {}, format(value))));
    fill(times, [from, (from + to) / 2, to].map((time) => h('span', {}, clock(time))));
  };
  for (const type of ['pointerdown', 'pointermove', 'pointerleave']) {
    svg.addEventListener(type, (event) => {
      const box = svg.getBoundingClientRect();
      pointer = type === 'pointerleave' ? null : (event.clientX - box.left) / box.width;
      draw();
    });
  }
  return {element: h('figure', {class: 'chart card'}, caption, scale, svg, times), show(next) { data = next; draw(); }};
}

/** The charts of a history in the API, which follow it until `gone` is aborted. */
export async function charts(title, path, gone) {
  const all = KINDS.map(chart);
  const range = select('range', RANGES, localStorage.getItem(RANGE));
  range.ariaLabel = 'Time range';
  let points = [];
  let to = 0;
  let loaded = 0;
  const draw = () => {
    const from = to - range.value * 1000;
    all.forEach((each) => each.show({points: points.filter((point) => point.time > from), from, to}));
  };
  range.addEventListener('change', () => { localStorage.setItem(RANGE, range.value); draw(); });
  // Only the new points are fetched, with some overlap. The host's clock may differ from the browser's.
  const load = async () => {
    const started = Date.now();
    const history = await send('GET', `${path}?seconds=${Math.min(HOUR_SECONDS, Math.ceil(Math.abs(started - loaded) / 1000) + 30)}`);
    loaded = started;
    return [history];
  };
  await keepCurrent(load, (history) => {
    to = history.now;
    const first = history.points[0]?.time ?? to;
    points = [...points.filter((point) => point.time < first && point.time > to - HOUR_SECONDS * 1000), ...history.points];
    draw();
  }, 2000, gone);
  return h('section', {}, h('div', {class: 'bar heading'}, h('h2', {}, title), range),
    h('div', {class: 'charts'}, all.map((each) => each.element)));
}
