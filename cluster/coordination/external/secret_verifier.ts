/**
 * A salted scrypt hash of the cluster's secret, for the controller key. It lets a process learn that it
 * has another secret even if it reaches no member. It is slow, since dumps and backups contain it.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { nodeCrypto } from "../../../kit/node_crypto.ts";
import { NO_SECRET } from "./core/admission.ts";

/** Needs 16 MiB. Other parameters need another prefix, so that stored text cannot choose the cost. */
const COST = { N: 2 ** 14, r: 8, p: 2 };
const FORMAT = /^scrypt1:([\w-]{22}):[\w-]{43}$/;

/** The result of {@link SecretVerifier.check}. */
export interface SecretCheck {
  /** Whether this process has the secret. Also true without a verifier, or for an unknown format. */
  readonly matches: boolean;
  /** The verifier that this process writes as the controller. */
  readonly own: string;
}

/** Hashes off the event loop. Members with one secret share a verifier, so each hashes once. */
export class SecretVerifier {
  readonly #secrets: readonly string[];
  readonly #onChecked: (error?: Error) => void;
  #last: (SecretCheck & { readonly stored: string | undefined }) | undefined;
  #isBusy = false;

  /** @param secrets The primary secret, and then the accepted ones. */
  constructor(secrets: readonly string[], onChecked: (error?: Error) => void) {
    this.#secrets = secrets;
    this.#onChecked = onChecked;
  }

  /** Returns `undefined` while it hashes, and then calls `onChecked`. */
  check(stored: string | undefined): SecretCheck | undefined {
    const salt = FORMAT.exec(stored ?? "")?.[1];
    if (this.#secrets.length === 0) return { matches: salt === undefined, own: NO_SECRET };
    const last = this.#last;
    if (last !== undefined && stored === last.stored) return last;
    if (last !== undefined && stored === last.own) return { matches: true, own: last.own };
    if (this.#isBusy) return undefined;
    this.#isBusy = true;
    this.#compute(stored, salt).then((check) => {
      this.#last = { ...check, stored };
      this.#isBusy = false;
      this.#onChecked();
    }, (error) => {
      this.#onChecked(error);
      this.#isBusy = false;
    });
    return undefined;
  }

  async #compute(stored: string | undefined, salt: string | undefined): Promise<SecretCheck> {
    const primary = this.#secrets[0]!;
    let matches = salt === undefined && stored !== NO_SECRET;
    for (const secret of this.#secrets) {
      if (salt === undefined || matches) break;
      matches = await verifierOf(secret, salt) === stored;
      if (matches && secret === primary) return { matches, own: stored! };
    }
    const newSalt = nodeCrypto().randomBytes(16).toString("base64url");
    return { matches, own: this.#last?.own ?? await verifierOf(primary, newSalt) };
  }
}

function verifierOf(secret: string, salt: string): Promise<string> {
  return new Promise((resolve, reject) =>
    nodeCrypto().scrypt(secret, salt, 32, COST, (error, hash) => {
      if (error) reject(error);
      else resolve(`scrypt1:${salt}:${Buffer.from(hash).toString("base64url")}`);
    })
  );
}
