// What the signed-in role may do. The daemon decides; the pages only leave out what it would refuse.
import {send} from './api.js';

const ROLES = ['viewer', 'operator', 'admin'];
const RECHECK_MILLIS = 15000;

/** Whether the token has a role, or a higher one. */
export const may = (role) => ROLES.indexOf(document.body.dataset.role) >= ROLES.indexOf(role);

/** Whether the token may enter, copy, change and delete a VM, snapshot or group that `withReserved` has marked. */
export const mayUse = (item) => may('operator') && !item.reserved;

/** The content for a role, or null. */
export const forRole = (role, content) => (may(role) ? content : null);

/**
 * Returns a function that marks the items which only an admin can use: `reserved` is the reason. That takes the daemon
 * a look at each, so it is asked only when the items are others, and now and then.
 *
 * @param kind `vms`, `vms?vm=NAME`, `snapshots` or `groups`
 */
export function withReserved(kind) {
  let last = {};
  return async (items) => {
    if (may('admin') || !may('operator')) {
      return items;
    }
    const keys = items.map((item) => item.id ?? item.name).join();
    if (keys !== last.keys || Date.now() - last.time > RECHECK_MILLIS) {
      last = {keys, time: Date.now(), reasons: new Map(Object.entries(await send('GET', `/v1/reserved/${kind}`)))};
    }
    return items.map((item) => ({...item, reserved: last.reasons.get(kind === 'groups' ? item.name : item.id ?? item.name)}));
  };
}
