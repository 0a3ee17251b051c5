import type { Command, Outcome } from "./commands.ts";
import { reduce } from "./reducer/reduce.ts";
import { type MemberId, NO_STATE, type Profile, type State } from "./state.ts";

/** A default profile. */
export function profile(addr: string, changes: Partial<Profile> = {}): Profile {
  return {
    addr,
    weight: 1,
    services: {},
    metadata: {},
    replicas: 3,
    minReplicas: 2,
    hasAppData: false,
    durable: false,
    ...changes,
  };
}

/** A log of commands, applied as they come. */
export class Log {
  state: State = NO_STATE;
  index = 0;

  /** Applies a command. */
  do(command: Command): Outcome {
    const { state, outcome } = reduce(this.state, command, ++this.index);
    this.state = state;
    return outcome;
  }

  /** Bootstraps a cluster. */
  bootstrap(partitions = 8): this {
    this.do({
      type: "bootstrap",
      cluster: "c0ffee.1",
      baseVersion: 1_000,
      partitions,
      hash: "xxh64",
    });
    return this;
  }

  /** A member joins and opens its session. @returns The session. */
  join(id: MemberId, changes: Partial<Profile> = {}, processId = `start of ${id}`): number {
    const member = profile(`${id}:1`, changes);
    this.do({ type: "join", member: id, profile: member });
    const outcome = this.do({
      type: "open",
      member: id,
      processId,
      profile: member,
      atMs: this.index,
    });
    if (!outcome.done) throw new Error(`${id} was not admitted: ${outcome.reason}`);
    return outcome.number;
  }
}
