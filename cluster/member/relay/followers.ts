/**
 * Tells clients who leads each partition, and when this member is about to close.
 *
 * @module
 */
import type { State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { levelOf } from "../../coordination/core/levels.ts";
import { causeOfStall } from "../../store/caller/failures.ts";
import type { Connection } from "../../../transport/rpc/connection.ts";
import {
  CHANGED,
  type Follow,
  MAX_STALLED,
  type MemberStatus,
  type Roster,
  type Routing,
} from "./protocol.ts";

/** The streams whose clients follow this member's status. */
export class Followers {
  readonly #context: MemberContext;
  /** Each has the version of the routing that it was last sent, until it is told of a newer one. */
  readonly #streams = new Map<Connection, number | undefined>();
  #known: { readonly state: State; readonly text: string; readonly routing: Routing } | undefined;
  #moveDeadlineMs: number | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
    context.watchers.subscribe(() => {
      for (const [stream, version] of this.#streams) {
        if (version === undefined || version === this.#routing.version) continue;
        this.#streams.set(stream, undefined);
        stream.notify(CHANGED, null);
      }
    }, () => {});
  }

  /** Whether clients that were asked to move are still here, and have time left. */
  get areMoving(): boolean {
    return this.#streams.size > 0 &&
      this.#context.clock.now() < (this.#moveDeadlineMs ?? -Infinity);
  }

  /** Asks the clients to move, once, if there is a member to move to. */
  dismiss(withinMs: number): void {
    const { state, local, clock } = this.#context;
    const hasOther = state.members.some(({ id, session, leaving }) =>
      id !== local.member && session !== undefined && !leaving
    );
    if (!hasOther) return;
    this.#moveDeadlineMs ??= clock.now() + withinMs;
    for (const stream of this.#streams.keys()) stream.notify(CHANGED, null);
  }

  statusFor(stream: Connection, { version, stalled = [], newestSession }: Follow): MemberStatus {
    if (!this.#streams.has(stream)) stream.closeListeners.add(() => this.#streams.delete(stream));
    const routing = version === undefined ? undefined : this.#routing;
    this.#streams.set(stream, routing?.version);
    return {
      routing: routing?.version === version ? undefined : routing,
      roster: newestSession === undefined ? undefined : this.#rosterAfter(newestSession),
      isClosing: this.#moveDeadlineMs !== undefined,
      causes: stalled.slice(0, MAX_STALLED).map((id) => [id, causeOfStall(this.#context, id)]),
    };
  }

  #rosterAfter(known: number): Roster | undefined {
    const { state, local } = this.#context;
    const serving = state.members.filter(({ session, leaving, quarantine }) =>
      session !== undefined && !leaving && !quarantine
    );
    const newestSession = Math.max(0, ...serving.map(({ session }) => session!.number));
    const self = state.members.find(({ id }) => id === local.member)?.name;
    if (newestSession === known || self === undefined) return undefined;
    return { self, names: serving.map(({ name }) => name), newestSession };
  }

  /** Most changes of the state leave it, and its version, as they are. */
  get #routing(): Routing {
    const { state, local: { leaseMs, failoverMs } } = this.#context;
    if (this.#known?.state === state) return this.#known.routing;
    const indexes = new Map(state.members.map(({ id }, index) => [id, index]));
    const leaders = state.partitions.map(({ leader }) =>
      leader ? [indexes.get(leader.member)!, leader.epoch] as const : null
    );
    const content = { level: levelOf(state), hash: state.hash, leaseMs, failoverMs, leaders };
    const text = JSON.stringify(content);
    const routing = text === this.#known?.text
      ? this.#known.routing
      : { ...content, version: (this.#known?.routing.version ?? 0) + 1 };
    this.#known = { state, text, routing };
    return routing;
  }
}
