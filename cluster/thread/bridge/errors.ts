import { NoAddressError } from "../../../advertise/no_address_error.ts";
import { DirectoryLockedError } from "../../../kit/lock/directory_locked_error.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { detailsOf, type ErrorDetails, errorOf } from "../../store/error_details.ts";
import { UnreachableError } from "../../../transport/transport.ts";

const MAX_LENGTH = 64 * 1024;
/** An error that is older than this many returns as a copy. */
const MAX_REMEMBERED = 1_024;
const CLASSES = new Map<unknown, new (...args: never[]) => Error>(
  Object.entries({ StoppedError, DirectoryLockedError, NoAddressError, UnreachableError }),
);

/** A thrown value on its way. `id` numbers it at the sender, and `ownId` at the receiver. */
export type Thrown =
  | { readonly value: unknown }
  | { readonly details: ErrorDetails; readonly id: number; readonly ownId: number | undefined };

/** Copies thrown values to the other thread. One that comes back is the original again. */
export class ErrorCodec {
  readonly #sent = new Map<number, object>();
  readonly #received = new WeakMap<object, number>();
  #lastId = 0;

  /** Never throws. */
  encode(error: unknown): Thrown {
    if (Object(error) !== error) {
      return { value: typeof error === "symbol" ? String(error) : error };
    }
    const id = ++this.#lastId;
    this.#sent.set(id, error as object).delete(id - MAX_REMEMBERED);
    return { details: readableDetailsOf(error), id, ownId: this.#received.get(error as object) };
  }

  decode(thrown: Thrown): unknown {
    if ("value" in thrown) return thrown.value;
    const original = this.#sent.get(thrown.ownId ?? 0);
    if (original !== undefined) return original;
    const copy = errorOf(thrown.details, ({ summary: [name, message] }) => {
      const type = CLASSES.get(name);
      return type && Reflect.construct(Error, [message], type);
    });
    this.#received.set(copy, thrown.id);
    return copy;
  }
}

function readableDetailsOf(error: unknown): ErrorDetails {
  try {
    return detailsOf(error, { maxLength: MAX_LENGTH });
  } catch {
    return { summary: ["Error", wordOf(error)], fields: [], nested: [] };
  }
}
