/**
 * The error of a search that found no address.
 *
 * @module
 */

/** A rejected candidate for the advertised address. Frozen. */
export interface PassedOver {
  /** Its source, such as `environment POD_IP`, `route to 10.0.0.2:8080` or `interface eth0`. */
  readonly source: string;
  /** The address, if the source had one. */
  readonly address?: string;
  /** The reason for the rejection. */
  readonly reason: string;
}

function line({ source, address, reason }: PassedOver): string {
  return address === undefined ? `${source}: ${reason}` : `${source}: ${address} (${reason})`;
}

/** No address to advertise was found. The message lists each candidate and why it was rejected. */
export class NoAddressError extends Error {
  /** For `switch` across realms. */
  override readonly name = "NoAddressError";
  /** Every candidate, in the order in which they were considered. */
  readonly candidates: readonly PassedOver[];

  /** Creates the error for these candidates. */
  constructor(candidates: readonly PassedOver[], options?: ErrorOptions) {
    const list = candidates.map((candidate) => `\n- ${line(candidate)}`).join("");
    super(
      `Cannot choose an address to advertise as none is usable${list === "" ? "" : `:${list}`}`,
      options,
    );
    this.candidates = Object.freeze(candidates.map((candidate) => Object.freeze({ ...candidate })));
  }
}
