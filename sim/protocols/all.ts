import type { AnyProtocol } from "../protocol.ts";
import { raft } from "./raft.ts";
import { scuttlebutt } from "./scuttlebutt.ts";
import { swim } from "./swim.ts";

/** The simulated protocols, by name. */
export const protocols: ReadonlyMap<string, AnyProtocol> = new Map(
  [swim, scuttlebutt, raft].map((protocol: AnyProtocol) => [protocol.name, protocol]),
);
