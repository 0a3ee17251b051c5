import { type DutyTurn, type Effect, type Replied, type Saved, savedBelow } from "./grant.ts";

export type DutiesInput =
  | { readonly type: "begin" }
  | { readonly type: "assigned"; readonly sessions: ReadonlyMap<string, number> }
  | Replied<DutyTurn>;

const PREFIX = "duty ";
const LAST_TOKEN = "duties";

/**
 * The duties of one partition. The first term that the leader gives itself has the token of the leadership and ends with it, so it needs no
 * write. Every other term is stored, and the next leader waits for it.
 */
export class Duties {
  readonly #reign: number;
  readonly #own: number;
  readonly #turns: Map<string, DutyTurn>;
  /** Names that have had the token of the leadership. */
  readonly #spent = new Set<string>();
  #sessions: ReadonlyMap<string, number> = new Map();
  #lastToken: number;

  /** @param own The leader's session. */
  constructor(saved: Saved, reign: number, own: number) {
    this.#reign = reign;
    this.#own = own;
    this.#turns = savedBelow<DutyTurn>(saved, PREFIX);
    this.#lastToken = saved.get(LAST_TOKEN) as number | undefined ?? 0;
  }

  step(input: DutiesInput): readonly Effect[] {
    switch (input.type) {
      case "begin":
        return [...this.#turns.values()].map((turn) => this.#offer(turn));
      case "assigned":
        this.#sessions = input.sessions;
        return [...input.sessions.keys()].flatMap((name) => this.#give(name));
      case "replied": {
        const { turn, outcome } = input;
        if (outcome === "busy") return [this.#offer(turn)];
        this.#turns.delete(turn.name);
        const forget: Effect = { type: "save", key: PREFIX + turn.name, value: undefined };
        return [...turn.token === turn.reign ? [] : [forget], ...this.#give(turn.name)];
      }
    }
  }

  #give(name: string): readonly Effect[] {
    const session = this.#sessions.get(name);
    if (session === undefined || this.#turns.has(name)) return [];
    const reign = this.#reign;
    const needsNoWrite = session === this.#own && reign > this.#lastToken && !this.#spent.has(name);
    if (needsNoWrite) this.#spent.add(name);
    else this.#lastToken = Math.max(this.#lastToken, reign) + 1;
    const token = needsNoWrite ? reign : this.#lastToken;
    const turn: DutyTurn = { kind: "duty", name, session, reign, token };
    this.#turns.set(name, turn);
    if (needsNoWrite) return [this.#offer(turn)];
    return [
      { type: "save", key: PREFIX + name, value: turn },
      { type: "save", key: LAST_TOKEN, value: token },
      this.#offer(turn),
    ];
  }

  #offer(turn: DutyTurn): Effect {
    const stays = (this.#sessions.get(turn.name) ?? turn.session) === turn.session;
    return {
      type: "offer",
      turn: stays ? turn : { ...turn, stop: true },
      after: PREFIX + turn.name,
    };
  }
}
