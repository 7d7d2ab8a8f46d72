// For ManualSiteTest: shows each page in place of the site's first one, which is quicker than
// navigating, and returns their faults, one a line.
async (pages) => {
  const root = new URL('.', location).href;
  const faults = [];
  const anchors = new Map();
  const links = new Map();

  // The daemon's policy blocks requests to other hosts, also those of styles and scripts, and reports them here.
  new ReportingObserver((reports) => faults.push(...reports.map(({body}) => `blocked: ${body.blockedURL}`)),
    {types: ['csp-violation'], buffered: true}).observe();

  for (const page of pages) {
    history.replaceState(null, '', root + page);
    const parsed = new DOMParser().parseFromString(await (await fetch(root + page)).text(), 'text/html');
    anchors.set(root + page, [...parsed.querySelectorAll('[id]')].map(({id}) => id));
    for (const element of parsed.querySelectorAll('[href], [src]')) {
      const url = new URL(element.getAttribute('href') ?? element.getAttribute('src'), root + page);
      if (url.href.startsWith(root)) {
        links.set(url.href, page);
      } else if (element.tagName !== 'A' || url.origin === location.origin) {
        faults.push(`${page}: ${url} is outside the site`);
      }
    }
    document.body.replaceWith(parsed.body);
    for (const image of document.querySelectorAll('main img')) {
      await image.decode().catch(() => faults.push(`${page}: ${image.src} is not a picture`));
    }
    if (document.documentElement.scrollWidth > document.documentElement.clientWidth) {
      faults.push(`${page} scrolls sideways`);
    }
    for (const {innerHTML} of document.querySelectorAll('main p')) {
      if (/^(\| ?--|- |1\. |```)/m.test(innerHTML)) {
        faults.push(`${page}: a list, table or fence is shown as text: ${innerHTML.slice(0, 60)}`);
      }
    }
  }

  for (const [url, page] of links) {
    const [file, anchor] = url.split('#');
    const exists = anchors.has(file)
      ? !anchor || anchors.get(file).includes(decodeURIComponent(anchor))
      : await fetch(file).then((response) => response.blob().then(() => response.ok));
    if (!exists) {
      faults.push(`${page}: the link to ${url.slice(root.length)} is broken`);
    }
  }
  return faults.join('\n');
}
