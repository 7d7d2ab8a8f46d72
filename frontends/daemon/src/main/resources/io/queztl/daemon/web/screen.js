// A VM's screen, by noVNC. It is loaded only for a VM that has one.
import RFB from './novnc/rfb.mjs';
import {socket} from './api.js';
import {button, h} from './page.js';

const RETRY_MILLIS = 1000;

/** Shows the screen until `gone` is aborted, and connects again after a migration or restart. */
export function screen(path, gone) {
  const place = h('div', {class: 'display'});
  const status = h('span', {role: 'status'}, 'connecting');
  let viewer = null;
  let retry = null;
  const fit = h('input', {type: 'checkbox', change: () => { viewer.resizeSession = fit.checked; }});
  const connect = () => {
    viewer = new RFB(place, socket(`${path}/screen`));
    viewer.scaleViewport = true;
    viewer.resizeSession = fit.checked;
    viewer.showDotCursor = true;
    viewer.background = '#101414';
    viewer.addEventListener('connect', () => {
      status.textContent = 'connected';
      viewer.focus({preventScroll: true});
    });
    viewer.addEventListener('disconnect', () => {
      status.textContent = 'not connected';
      retry = gone.aborted ? null : setTimeout(connect, RETRY_MILLIS);
    });
  };
  gone.addEventListener('abort', () => { clearTimeout(retry); viewer.disconnect(); });
  connect();
  viewer.addEventListener('connect', () => place.scrollIntoView({block: 'nearest'}));
  return h('div', {},
    h('div', {class: 'display-bar'}, status,
      h('label', {}, fit, ' Ask the guest to fit the window'),
      button('Ctrl-Alt-Del', () => viewer.sendCtrlAltDel()),
      button('Full screen', () => place.requestFullscreen())),
    place);
}
