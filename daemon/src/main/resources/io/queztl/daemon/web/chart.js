// A line chart of the last two minutes.
import {h} from './page.js';

const POINTS = 60;
const SVG = 'http://www.w3.org/2000/svg';

const part = (tag, attributes) => {
  const element = document.createElementNS(SVG, tag);
  Object.entries(attributes).forEach(([name, value]) => element.setAttribute(name, value));
  return element;
};

/** A chart with a title; add(value, text) appends a point. */
export function chart(title) {
  const values = [];
  const area = part('path', {class: 'area'});
  const edge = part('path', {class: 'edge'});
  const svg = part('svg', {viewBox: `0 0 ${POINTS - 1} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true'});
  svg.append(area, edge);
  const now = h('strong', {}, '–');
  return {
    element: h('figure', {class: 'chart card'}, h('figcaption', {}, title, now), svg),
    add(value, text) {
      values.push(value);
      if (values.length > POINTS) {
        values.shift();
      }
      const most = Math.max(...values, 1e-9) * 1.1;
      const start = POINTS - values.length;
      const line = values.map((v, i) => `${start + i} ${(100 - (v / most) * 100).toFixed(1)}`).join(' L');
      edge.setAttribute('d', `M${line}`);
      area.setAttribute('d', `M${start} 100 L${line} L${POINTS - 1} 100 Z`);
      now.textContent = text;
    },
  };
}
