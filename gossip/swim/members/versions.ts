import { ALIVE } from "./member.ts";
import type { PushNodeState } from "../messages.ts";
import { VERSIONS } from "../wire/versions.ts";

/**
 * Whether a node may be a member: it uses a locally supported version and supports at least the
 * local range, as every memberlist node does. Any two members are then compatible. Otherwise two
 * forged, incompatible entries would make memberlist reject every push/pull.
 */
export function fitsAll(vsn: Uint8Array): boolean {
  return vsn === VERSIONS || vsn.length === 6 && vsn[0] !== 0 && covers(vsn, VERSIONS, 0) &&
      covers(vsn, VERSIONS, 3) && speaks(vsn, VERSIONS, 0) && speaks(vsn, VERSIONS, 3);
}

/**
 * Verifies protocol compatibility as memberlist does: this node must support every remote node's
 * current version, and every alive remote node must support this node's. Existing members are
 * already compatible; see {@link fitsAll}.
 *
 * @returns A description of the mismatch, if any.
 */
export function protocolMismatch(remote: readonly PushNodeState[]): string | undefined {
  for (const { name, state, vsn } of remote) {
    if (vsn === VERSIONS) continue;
    for (const [kind, at] of KINDS) {
      // A missing or malformed version list counts as the unsupported version 0.
      const version = vsn.length === 6 ? vsn[at + 2]! : 0;
      const spoken = vsn.length === 6 && speaks(vsn, VERSIONS, at);
      if (!spoken) {
        return `${name} speaks ${kind} version ${version}, not one of ${range(VERSIONS, at)}`;
      }
      if (state === ALIVE && !speaks(VERSIONS, vsn, at)) {
        return `${name} understands ${kind} versions ${range(vsn, at)}, not ${VERSIONS[at + 2]}`;
      }
    }
  }
  return undefined;
}

/** Offset of each (minimum, maximum, current) version triple. */
const KINDS = [["protocol", 0], ["delegate", 3]] as const;

// Whether `other` supports the current version of `one`.
function speaks(one: Uint8Array, other: Uint8Array, at: number): boolean {
  return one[at + 2]! >= other[at]! && one[at + 2]! <= other[at + 1]!;
}

// Whether `one` supports every version that `other` does.
function covers(one: Uint8Array, other: Uint8Array, at: number): boolean {
  return one[at]! <= other[at]! && one[at + 1]! >= other[at + 1]!;
}

function range(vsn: Uint8Array, at: number): string {
  return `[${vsn[at]}, ${vsn[at + 1]}]`;
}
