/**
 * Holds back a redirect until its session is stored. express-session sends a response's headers
 * before it has saved the session, and a browser follows a redirect at once, possibly to a member
 * that has not yet received the write. `response.cork()` would suffice, but has no effect on Bun.
 *
 * @module
 */
import type { ServerResponse } from "node:http";

const REDIRECT_STATUSES: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/** Starts saving and calls `send` afterwards, or returns `false` if there is nothing to save. */
type Save = (send: () => void) => boolean;

/** Calls `save` when the response ends as a redirect. Other responses are not affected. */
export function saveBeforeRedirect(response: ServerResponse, save: Save): void {
  const end = response.end;
  let isHeld = false;
  response.end = function (this: ServerResponse, ...args: unknown[]): ServerResponse {
    if (isHeld) return this;
    const send = (): ServerResponse => Reflect.apply(end, this, args);
    isHeld = REDIRECT_STATUSES.has(this.statusCode) && save(send);
    if (!isHeld) return send();
    // This sends nothing, but tells later middleware that the request has been answered.
    if (!this.headersSent) this.writeHead(this.statusCode);
    return this;
  };
}
