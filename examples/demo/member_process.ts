import type { Peer } from "../../shard/peer.ts";
import { Program } from "../../tests/support/program.ts";

/** What one member says of itself under `/status`, as far as the table shows it. */
export interface MemberStatus {
  /** The peers as this member sees them. */
  readonly members: readonly Peer[];
  /** Lifeguard's score: 0 is healthy. */
  readonly healthScore: number;
  /** Equal where the view is equal. */
  readonly viewHash: number;
}

/** What is needed to start a member. */
export interface MemberOptions {
  /** `deno`, `bun`, `node`: for the table. */
  readonly runtime: string;
  /** The executable with its arguments. */
  readonly command: readonly string[];
  /** Where it listens. */
  readonly port: number;
  /** Whom it joins. */
  readonly seeds: readonly string[];
  /** Called whenever the member printed a new view. */
  readonly onView: () => void;
}

/** `examples/node.ts` as a process. Its views arrive on standard output, its owners over its own HTTP routes. */
export class MemberProcess extends Program {
  readonly runtime: string;
  readonly name: string;
  readonly addr: string;
  /** The last view that the process printed; `undefined` while it is down. */
  view: readonly Peer[] | undefined;

  constructor({ runtime, command, port, seeds, onView }: MemberOptions) {
    const name = `${runtime}-${port}`;
    const show = (view?: readonly Peer[]) => {
      this.view = view;
      onView();
    };
    super(command, {
      env: { MEMBER: name, PORT: String(port), SEEDS: seeds.join(","), NO_COLOR: "1" },
      echoErrors: true,
      onLine: (line) => line.startsWith("[") && show(JSON.parse(line)),
    });
    this.runtime = runtime;
    this.name = name;
    this.addr = `127.0.0.1:${port}`;
    void this.ended.then(() => show());
  }

  /** Asks the member itself for the owner of each key. */
  async owners(keys: readonly string[]): Promise<readonly (string | null)[]> {
    const owners: (string | null)[] = [];
    for (let from = 0; from < keys.length; from += 100) {
      const query = keys.slice(from, from + 100).map((key) => `key=${encodeURIComponent(key)}`);
      const response = await fetch(`http://${this.addr}/owners?${query.join("&")}`);
      if (!response.ok) throw new Error(`${this.name} answered ${response.status}`);
      owners.push(...await response.json());
    }
    return owners;
  }

  /** What the member says of itself now. */
  async status(): Promise<MemberStatus> {
    const response = await fetch(`http://${this.addr}/status`);
    return await response.json();
  }
}
