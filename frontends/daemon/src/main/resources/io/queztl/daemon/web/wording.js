// The daemon words its messages for commands and programs. Here they get the names of the console's pages and fields.

/** The name and the usual title of the field for each option of the command line. */
const OPTIONS = {
  '--name': ['name', 'Name'],
  '--cpus': ['cpus', 'CPUs'],
  '-c': ['cpus', 'CPUs'],
  '--memory': ['memory', 'Memory'],
  '-m': ['memory', 'Memory'],
  '--max-cpus': ['maxCpus', 'Maximum CPUs'],
  '--max-memory': ['maxMemory', 'Maximum memory'],
  '--publish': ['ports', 'Published ports'],
  '-p': ['ports', 'Published ports'],
  '--net': ['nets', 'Network'],
  '--volume': ['volumes', 'Volumes'],
  '--disk': ['disk', 'Disk'],
  '--env': ['environment', 'Environment variables'],
  '--user': ['user', 'User'],
  '--ssh-key': ['sshKeys', 'Public SSH keys'],
  '--restart': ['restart', 'Restart policy'],
  '--ha': ['ha', 'Failover'],
  '--gpu': ['gpu', 'GPU'],
  '--firmware': ['firmware', 'Firmware'],
  '--suffix': ['suffix', 'Suffix'],
  '--use-volumes': ['useVolumes', 'Use the volumes that exist'],
  '--host-access': ['hostAccess', 'Allow access to the host'],
  '--before': ['before', 'Only backups from before'],
  '--all': ['all', 'All VMs'],
  '--source': ['source', 'In'],
  '--post-copy': ['postCopy', 'Post-copy'],
};

/** The fields that hold a member of a request, if a form has none with the member's name. */
const STAND_INS = {volumes: 'path', disks: 'disk', nets: 'net', everySeconds: 'every', verifyEverySeconds: 'verify', sizeBytes: 'size'};

/** What does the work of a command or a route here. */
const PLACES = [
  [/^(queztl ps|GET \/v1\/vms)/, 'the page VMs'],
  [/^(queztl image ls|GET \/v1\/images)/, 'the page Images'],
  [/^queztl volume (ls|create)/, 'the page Volumes'],
  [/^queztl network (ls|create|prune)/, 'the page Networks'],
  [/^queztl snapshot ls/, 'the page Snapshots'],
  [/^(queztl cluster status|GET \/v1\/nodes)/, 'the page Nodes'],
  [/^queztl group (ls|inspect)/, 'the page Groups'],
  [/^queztl backup (ls|schedule)/, 'the page Backups'],
  [/^queztl token ls/, 'the page Tokens'],
  [/^queztl logs/, 'the tab Output'],
  [/^queztl backup verify/, 'Verify'],
  [/^queztl backup files/, 'Files'],
  [/^queztl network disconnect/, 'Disconnect'],
  [/^queztl stop --force/, 'Force stop'],
  [/^queztl pause/, 'Pause'],
  [/^queztl rm/, 'Delete'],
];

/** A quoted value, member or command; a route; or an option. */
const TERM = /(?<=^|[\s(])(?:'([^']*)'|(GET \/v1\/\w+)|(--[a-z][a-z-]*|-[cmp])(?=$|[\s,;:.)]))/g;

function fieldOf(dialog, name) {
  const find = (each) => dialog?.querySelector(`label [name="${each}"]:enabled`);
  return /^\w+$/.test(name) ? find(name) ?? find(STAND_INS[name]) : null;
}

const titleOf = (control) => [...control.closest('label').childNodes].find((node) => node.nodeType === Node.TEXT_NODE)
  .data.split(/[,:]| while /)[0];

/**
 * Returns the `text` of a message, and the `control` of the dialog that it names first. Advice that needs an option for
 * which the console has no field is left out.
 */
export function reword(message, dialog) {
  const typed = [...dialog?.querySelectorAll('input, select, textarea') ?? []].map((each) => each.value.trim());
  const controls = [];
  const named = (control) => {
    controls.push(control);
    return `“${titleOf(control)}”`;
  };
  const translate = (part) => part.replace(TERM, (term, quoted, route, option) => {
    const [name, title] = OPTIONS[option] ?? [quoted];
    const control = name && !typed.includes(quoted) && fieldOf(dialog, name);
    if (control) {
      return named(control);
    }
    return title ? `“${title}”` : PLACES.find(([pattern]) => pattern.test(quoted ?? route))?.[1] ?? term;
  }).replace(/\brun (?=the (page|tab) )/, 'use ');
  const possible = (part) => [...part.matchAll(TERM)].every(([, , , option]) => !option || OPTIONS[option]);
  const [failure, ...advice] = message.split('; ');
  const clauses = [failure, ...advice.map((clause) => clause.split(', or ').filter(possible).join(', or '))].filter(Boolean).map(translate);
  const text = clauses.join('; ');
  return {text: message.endsWith('.') && !text.endsWith('.') ? `${text}.` : text, control: controls[0]};
}

/** The text of a message outside a form. */
export const plain = (message) => message && reword(message).text;

/** The same as a sentence. Most summaries begin with a verb, and the others with a name, which must stay as it is. */
export const sentence = (summary) => plain(summary).replace(/^(created|restored|rolled|deleted|pulled|started|stopped|restarted|all|the|group) /,
  (word) => word[0].toUpperCase() + word.slice(1));
