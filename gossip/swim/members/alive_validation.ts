import { DEFAULT_PORT, formatAddress } from "./address.ts";
import { describeInvalidName, isName } from "./member.ts";
import type { Alive } from "../messages.ts";
import { MAX_INCARNATION } from "./self.ts";
import type { Turn } from "../turn.ts";
import { fitsAll } from "./versions.ts";

const MAX_META_BYTES = 512;

/** Returns the formatted address of a valid alive message, or `undefined` if it must be dropped. */
export function validateAlive(update: Alive, turn: Turn): string | undefined {
  if (!fitsAll(update.vsn)) {
    turn.refuse(
      "version",
      `${update.node} speaks protocol versions [${update.vsn.subarray(0, 8)}]`,
    );
    return undefined;
  }
  // Incarnation 0 never makes a node alive.
  if (update.incarnation === 0) return undefined;
  if (update.incarnation > MAX_INCARNATION) {
    turn.refuse("incarnation", `${update.node} claims incarnation ${update.incarnation}`);
    return undefined;
  }
  const address = formatAddress({ addr: update.addr, port: portOf(update) });
  if (address === undefined) {
    turn.refuse("address", `${update.node} claims an address of ${update.addr.length} bytes`);
  } else if (!isName(update.node)) {
    turn.refuse(
      "limit",
      `The node at ${address} is not listed, as its name ${describeInvalidName(update.node)}`,
    );
  } else if ((update.meta?.length ?? 0) > MAX_META_BYTES) {
    turn.refuse("limit", `${update.node} has more than ${MAX_META_BYTES} bytes of metadata`);
  } else return address;
  return undefined;
}

/** Returns the advertised port; 0 means the default. */
export function portOf(update: { readonly port: number }): number {
  return update.port === 0 ? DEFAULT_PORT : update.port;
}
