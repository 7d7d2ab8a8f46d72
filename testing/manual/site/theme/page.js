// The menu of narrow screens, and the buttons that copy code.
'use strict';

document.getElementById('menu').addEventListener('click', ({target}) => {
  target.ariaExpanded = document.getElementById('pages').classList.toggle('open');
});

for (const code of navigator.clipboard ? document.querySelectorAll('pre > code') : []) {
  const button = Object.assign(document.createElement('button'), {type: 'button', textContent: 'Copy'});
  button.addEventListener('click', async () => {
    // A transcript is copied without its output.
    const commands = [...code.querySelectorAll('kbd')].map((command) => command.textContent);
    await navigator.clipboard.writeText(commands.join('\n') || code.textContent);
    button.textContent = 'Copied';
    setTimeout(() => { button.textContent = 'Copy'; }, 1500);
  });
  code.after(button);
}
