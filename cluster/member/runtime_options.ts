/**
 * The parts from which a running member is built.
 *
 * @module
 */
import type { MemberFaults } from "../coordination/faults.ts";
import type { ApplicationThread } from "../coordination/member_context.ts";
import type { Environment, Strategy, StrategyOptions } from "../coordination/strategy.ts";
import type { Persistence } from "../store/server/persistence.ts";
import type { ClientRelayOptions } from "./relay/client_relay.ts";
import type { AssignmentCall } from "./handoff/assignments.ts";
import type { ClusterEvent } from "./monitoring/event_map.ts";
import type { ResolvedOptions } from "./resolved_options.ts";
import type { Service } from "./service.ts";

/** Options of `MemberRuntime`. */
export interface MemberRuntimeOptions extends Environment {
  readonly options: ResolvedOptions;
  readonly addr: string;
  readonly seeds: readonly string[];
  /** Whether the member checks its address with its peers. */
  readonly checksAddress: boolean;
  readonly faults: MemberFaults;
  /** Creates the coordination strategy with the runtime's callbacks. */
  readonly strategy: (
    calls: Pick<
      StrategyOptions,
      | "changed"
      | "sessionChanged"
      | "unreachable"
      | "fullMembers"
      | "memoryReport"
      | "suspect"
      | "raise"
      | "fault"
      | "dataDamage"
      | "setAsideData"
      | "hasUncompared"
      | "isOverloaded"
      | "handleRequest"
    >,
  ) => Strategy;
  /** A unique ID of this process, used to deduplicate store writes. */
  readonly writer: string;
  readonly persistence: Persistence;
  /** Counts the open streams that neither the secret nor TLS encrypts. */
  readonly unencryptedConnections: () => number;
  /** Loads or deletes the application's data for a partition. */
  readonly applyAssignment: (partition: number, call: AssignmentCall) => unknown;
  readonly emit: (event: ClusterEvent) => void;
  readonly services: readonly Service[];
  readonly partition: (key: string) => number;
  readonly clients: ClientRelayOptions;
  readonly application: ApplicationThread | undefined;
}
