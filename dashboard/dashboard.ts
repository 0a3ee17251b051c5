/**
 * A status as HTTP responses: JSON or the page, once or as a stream.
 *
 * @module
 */
import { systemClock } from "../kit/clock.ts";
import { eventStreamHeaders } from "./event_stream.ts";
import { Feed, MAX_STREAMS } from "./feed.ts";
import { ASSETS, documentOf, sectionsOf } from "./page/document.ts";
import type { Status } from "./status.ts";

const HEADERS = {
  "cache-control": "no-store, no-transform",
  "x-content-type-options": "nosniff",
  vary: "accept",
};

/** Serves the dashboard of one member. */
export class Dashboard {
  readonly #feed: Feed;
  readonly #ended: AbortSignal;
  readonly #json = memoize((status) => JSON.stringify(status));
  readonly #sections = memoize(sectionsOf);

  /** @param ended Aborts when the member is closed: streams end, and requests get 503. */
  constructor(read: () => Promise<Status>, ended: AbortSignal) {
    this.#feed = new Feed({ read, ended, clock: systemClock() });
    this.#ended = ended;
  }

  /** The status as JSON. */
  status(): Promise<Response> {
    return this.#once(this.#json, { "content-type": "application/json" });
  }

  /** The status as a stream of JSON events. */
  statusStream(): Response {
    return this.#stream(this.#json);
  }

  /** The page's script, style sheet or icon; `undefined` for another name. */
  asset(name: string): Response | undefined {
    const asset = ASSETS.get(name);
    return asset && new Response(asset.text, {
      headers: { ...HEADERS, "content-type": `${asset.type}; charset=utf-8` },
    });
  }

  /** The whole page. @param search The request's query string. */
  page(search: string = ""): Promise<Response> {
    const nonce = crypto.randomUUID();
    return this.#once((status) => documentOf(this.#sections(status), nonce, search), {
      "content-type": "text/html; charset=utf-8",
      "content-security-policy": `default-src 'none'; script-src 'nonce-${nonce}'; ` +
        "style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'",
    });
  }

  /** The sections of the page: first all, then those that changed. */
  pageStream(): Response {
    let sent: Readonly<Record<string, string>> = {};
    return this.#stream((status) => {
      const sections = this.#sections(status);
      const changed = Object.entries(sections).filter(([id, html]) => sent[id] !== html);
      sent = sections;
      return JSON.stringify(Object.fromEntries(changed));
    });
  }

  async #once(
    bodyOf: (status: Status) => string,
    headers: Readonly<Record<string, string>>,
  ): Promise<Response> {
    try {
      return new Response(bodyOf(await this.#feed.next()), { headers: { ...HEADERS, ...headers } });
    } catch (error) {
      if (this.#ended.aborted) return unavailable(CLOSED);
      throw error;
    }
  }

  #stream(dataOf: (status: Status) => string): Response {
    if (this.#ended.aborted) return unavailable(CLOSED);
    if (this.#feed.isFull) {
      return unavailable(`${MAX_STREAMS} pages are open here: close one, or ask another member`);
    }
    return new Response(this.#feed.stream(dataOf), {
      headers: { ...eventStreamHeaders(), ...HEADERS },
    });
  }
}

const CLOSED = "this member is closed: ask another one";

function unavailable(error: string): Response {
  return Response.json({ error }, { status: 503, headers: HEADERS });
}

/** Shares one rendering among all readers of a round. */
function memoize<T>(make: (status: Status) => T): (status: Status) => T {
  const made = new WeakMap<Status, T>();
  return (status) => {
    if (!made.has(status)) made.set(status, make(status));
    return made.get(status)!;
  };
}
