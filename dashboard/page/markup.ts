import { html } from "hono/html";
import type { HtmlEscapedString } from "hono/utils/html";

/** HTML in which all text is escaped. */
export type Markup = HtmlEscapedString;

/** Hono's `html` for values that are no promises: it escapes all that is not {@link Markup} already. */
export function markup(strings: TemplateStringsArray, ...values: readonly unknown[]): Markup {
  return html(strings, ...values) as Markup;
}

/** An attribute by which an update finds an element among its siblings, so that focus and an open panel follow it. */
export function key(name: string): Markup {
  return markup` data-key="${JSON.stringify(name)}"`;
}

/** A time of day; the page's script puts it into the reader's zone. */
export function time(atMs: number): Markup {
  const iso = new Date(atMs).toISOString();
  return markup`<time datetime="${iso}">${iso.slice(11, 19)} UTC</time>`;
}

/** What the colours of a picture mean. */
export function legend(meanings: Readonly<Record<string, string>>): Markup {
  const items = Object.entries(meanings).map(([kind, meaning]) =>
    markup`<li><i class="${kind}"></i>${meaning}</li>`
  );
  return markup`<ul class="legend">${items}</ul>`;
}
