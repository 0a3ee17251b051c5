import { assert } from "../../../../kit/pure/assert.ts";
import {
  type Effect,
  type Replied,
  type Saved,
  savedWithPrefix,
  type SingletonGrant,
} from "./grant.ts";

export type SingletonsInput =
  | { readonly type: "begin" }
  | { readonly type: "assigned"; readonly sessions: ReadonlyMap<string, number> }
  | Replied<SingletonGrant>;

const PREFIX = "duty ";
export const LAST_TOKEN = "duties";

/**
 * The singletons of one partition. A term that the leader grants itself uses the leader epoch as its
 * token and ends with the leadership, so it needs no write. That stops once a term has ended or a
 * higher token is issued. Every other term is stored, and the next leader waits for it.
 */
export class Singletons {
  readonly #epoch: number;
  readonly #leaderSession: number;
  readonly #grants: Map<string, SingletonGrant>;
  #sessions: ReadonlyMap<string, number> = new Map();
  #lastToken: number;

  constructor(saved: Saved, epoch: number, leaderSession: number) {
    this.#epoch = epoch;
    this.#leaderSession = leaderSession;
    this.#grants = savedWithPrefix<SingletonGrant>(saved, PREFIX);
    this.#lastToken = saved.get(LAST_TOKEN) as number | undefined ?? 0;
  }

  step(input: SingletonsInput): readonly Effect[] {
    switch (input.type) {
      case "begin":
        return [...this.#grants.values()].map((grant) => this.#offer(grant));
      case "assigned":
        this.#sessions = input.sessions;
        return [...input.sessions.keys()].flatMap((name) => this.#issue(name));
      case "replied": {
        const { grant, outcome } = input;
        if (outcome === "busy") return [this.#offer(grant)];
        this.#grants.delete(grant.name);
        // The name may be declared again, and its next token must be higher.
        this.#lastToken = Math.max(this.#lastToken, grant.token);
        const deletion: Effect = { type: "save", key: PREFIX + grant.name, value: undefined };
        return [...grant.token === grant.epoch ? [] : [deletion], ...this.#issue(grant.name)];
      }
    }
  }

  #issue(name: string): readonly Effect[] {
    const session = this.#sessions.get(name);
    if (session === undefined || this.#grants.has(name)) return [];
    const epoch = this.#epoch;
    const needsNoWrite = session === this.#leaderSession && epoch > this.#lastToken;
    if (!needsNoWrite) this.#lastToken = Math.max(this.#lastToken, epoch) + 1;
    const token = needsNoWrite ? epoch : this.#lastToken;
    const grant: SingletonGrant = { kind: "duty", name, session, epoch, token };
    assert(!this.#grants.has(name), "a singleton has one grant at a time");
    assert(!(token < epoch), "a singleton's token is at least its leader epoch");
    assert(needsNoWrite === (token === epoch), "only an unstored grant has the epoch as its token");
    this.#grants.set(name, grant);
    if (needsNoWrite) return [this.#offer(grant)];
    return [
      { type: "save", key: PREFIX + name, value: grant },
      { type: "save", key: LAST_TOKEN, value: token },
      this.#offer(grant),
    ];
  }

  #offer(grant: SingletonGrant): Effect {
    const stays = (this.#sessions.get(grant.name) ?? grant.session) === grant.session;
    return {
      type: "offer",
      grant: stays ? grant : { ...grant, stop: true },
      after: PREFIX + grant.name,
    };
  }
}
