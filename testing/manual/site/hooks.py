"""Lets MkDocs build the site from pages that are written for the repository."""

import html
import json
import os
import re
from pathlib import Path

from mkdocs.structure.files import File

CHECKOUT = Path(__file__).resolve().parents[3]
DOCS = CHECKOUT / "docs"
ICON = CHECKOUT / "frontends/daemon/src/main/resources/io/queztl/daemon/web/icon.svg"

# A link to a file of the checkout: its text, path and anchor.
LINK = re.compile(r"\[([^\[\]]*)\]\(([^):#\s]+)(#[^)\s]*)?\)")

search_index = []


def slug(heading, separator):
    """Returns the anchor that GitHub gives a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", separator)


def site_path(source):
    """Files outside docs/ go to project/; '.txt' makes a browser show them instead of saving them."""
    if DOCS in source.parents:
        return str(source.relative_to(DOCS))
    name = str(source.relative_to(CHECKOUT))
    return "project/" + name + ("" if source.suffix in (".md", ".png", ".svg", ".txt") else ".txt")


def is_published(source):
    """Fixtures and folders stay out of the site; a link to one becomes plain text."""
    top, *below = source.relative_to(CHECKOUT).parts or [""]
    return source.is_file() and (not below or top in ("docs", "deploy", "licenses") or source.suffix == ".java")


def target(page, link):
    return (page.parent / link[2]).resolve()


def navigation():
    """Each '##' section of docs/README.md lists the pages that it is the first to link to."""
    contents = DOCS / "README.md"
    listed = {contents}
    sections = []
    for section in contents.read_text("utf-8").split("\n## ")[1:]:
        pages = []
        for link in LINK.finditer(section):
            page = target(contents, link)
            if page.suffix == ".md" and page.exists() and is_published(page) and page not in listed:
                listed.add(page)
                title = link[1][:1].upper() + link[1][1:]
                pages.append({title.replace("`", ""): site_path(page)})
        if pages:
            sections.append({section.partition("\n")[0]: pages})
    return sections


def on_config(config):
    config["mdx_configs"]["toc"]["slugify"] = slug
    config["nav"] = navigation()
    search_index.clear()


def on_files(files, config):
    """Adds the files outside docs/ that pages link to, directly or through each other."""

    def add(source, path):
        file = File(path, config["docs_dir"], config["site_dir"], False)
        file.abs_src_path = str(source)
        files.append(file)

    add(ICON, "icon.svg")
    pages = sorted(DOCS.rglob("*.md"))
    while pages:
        page = pages.pop()
        for link in LINK.finditer(page.read_text("utf-8")):
            source = target(page, link)
            if source.exists() and is_published(source) and not files.get_file_from_path(site_path(source)):
                add(source, site_path(source))
                if source.suffix == ".md":
                    pages.append(source)


def on_page_markdown(markdown, page, **_):
    source = Path(page.file.abs_src_path).resolve()

    def relink(link):
        file = target(source, link)
        if not file.exists():
            return link[0]  # MkDocs warns of it
        if not is_published(file):
            return link[1]
        path = os.path.relpath(site_path(file), Path(site_path(source)).parent)
        return f"[{link[1]}]({path}{link[3] or ''})"

    return LINK.sub(relink, re.sub(r"(?m)^<!--.*-->$", "", markdown))


def scrolling_table(table):
    # GitHub removes the backslash of an escaped bar in code, too.
    return '<div class="table" tabindex="0">' + table[0].replace("\\|", "|") + "</div>"


def marked_commands(transcript):
    return re.sub(r"(?m)^\$ ((?:.*\\\n)*.*)", r"<kbd>\1</kbd>", transcript[0])


def marked_comments(script):
    return re.sub(r"(?m)^# .*", r'<span class="comment">\g<0></span>', script[0])


def text_of(markup):
    markup = re.sub(r'<a class="headerlink".*?</a>', "", markup).replace("<br>", " ")
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


def on_page_content(content, page, **_):
    sections = re.findall(r'(?s)<h\d id="([^"]*)">(.*?)</h\d>(.*?)(?=<h\d id=|\Z)', content)
    search_index.append({
        "url": page.url,
        "sections": [
            {"anchor": anchor, "title": text_of(title), "text": text_of(body)}
            for anchor, title, body in sections
        ],
    })
    content = re.sub(r'(?s)(?<=<code class="language-console">).*?(?=</code>)', marked_commands, content)
    content = re.sub(r'(?s)(?<=<code class="language-bash">).*?(?=</code>)', marked_comments, content)
    return re.sub(r"(?s)<table>.*?</table>", scrolling_table, content)


def on_post_build(config):
    site = Path(config["site_dir"])
    # A page that was opened from a file can load a script, but cannot fetch JSON.
    (site / "search-index.js").write_text(f"const PAGES = {json.dumps(search_index)};\n")
    for sitemap in site.glob("sitemap.*"):
        sitemap.unlink()
