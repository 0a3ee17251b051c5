/**
 * Certificates loaded from files that are renewed externally.
 *
 * @module
 */
import { notify } from "../../kit/logger.ts";
import { readFileSync, statSync } from "node:fs";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { decodeText } from "../../kit/text.ts";
import type { TlsCredentials } from "../http2/options.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { assertRange } from "../../kit/pure/arguments.ts";

/** Options of {@link certificateFiles}. */
export interface CertificateFilesOptions {
  /** File with the authorities that peers are checked against, PEM. @default {undefined} those of the runtime */
  readonly ca?: string | URL;
  /** File with the local certificate chain, PEM; only together with {@link key}. @default {undefined} none is shown to peers */
  readonly cert?: string | URL;
  /** File with the private key of {@link cert}, PEM. @default {undefined} */
  readonly key?: string | URL;
  /** Minimum interval between checks for changed files, 0 to 86,400,000 ms. @default {1000} */
  readonly checkIntervalMs?: number;
  /**
   * Called once for each unusable set of files: missing, unreadable, not PEM in UTF-8, or a mismatched
   * key. The previous certificates stay in use, and every check retries. @default {() => {}}
   */
  readonly onFailure?: (error: Error) => void;
  /** Monotonic time in milliseconds. @default {() => performance.now()} */
  readonly now?: () => number;
}

const known = ["ca", "cert", "key", "checkIntervalMs", "onFailure", "now"];
const contents = ["ca", "cert", "key"] as const;

/**
 * Loads certificates from files and reloads them on change, for `certificates` of
 * {@link ClientTlsOptions} and `listen()`. On use, at most once per `checkIntervalMs`, it compares
 * the files' times, sizes and inodes (tens of microseconds). It has no watcher or timer to close,
 * and detects renames and symbolic link swaps (Kubernetes). Mismatched files, as during a renewal,
 * are ignored.
 *
 * @example Usage
 * ```ts
 * import { certificateFiles, http2 } from "@ck/cluster/transport";
 *
 * const certificates = certificateFiles({
 *   ca: "tests/testdata/tls/ca.pem",
 *   cert: "tests/testdata/tls/node.pem",
 *   key: "tests/testdata/tls/node-key.pem",
 * });
 * await using transport = http2({ tls: { certificates } }); // and listen({ tls: { certificates }, … })
 * ```
 *
 * @returns A function that returns the current certificates, as the same object until they change.
 * @throws {TypeError} When an option is unknown, or the files cannot be used; the message names the file, never its content.
 * @throws {RangeError} When `checkIntervalMs` is outside its range.
 */
export function certificateFiles(options: CertificateFilesOptions): () => TlsCredentials {
  assertKnown("read certificates", options, known);
  const { checkIntervalMs = 1_000, onFailure = () => {}, now = () => performance.now() } = options;
  assertRange("read certificates", "checkIntervalMs", checkIntervalMs, { min: 0, max: 86_400_000 });
  if ((options.cert === undefined) !== (options.key === undefined)) {
    throw new TypeError(
      "Cannot read certificates as 'cert' and 'key' must be set together: current value has only one",
    );
  }
  let seen = stamp(options);
  let current = read(options);
  let checkedAt = now();
  /** The error message of the last reload, if it failed. */
  let failure: string | undefined;
  return () => {
    const at = now();
    if (at - checkedAt < checkIntervalMs) return current;
    checkedAt = at;
    // Fingerprint before reading, so that the next check detects a concurrent write.
    const found = stamp(options);
    // Retry even unchanged files: permissions may have been fixed, or the disk may have recovered.
    if (found === seen && failure === undefined) return current;
    try {
      current = read(options);
      failure = undefined;
    } catch (error) {
      const { message } = error as Error;
      const isNewFailure = found !== seen || message !== failure;
      failure = message;
      if (isNewFailure) notify("onFailure", () => onFailure(error as Error));
    }
    seen = found;
    return current;
  };
}

/** A fingerprint of the files, including missing ones. */
function stamp(options: CertificateFilesOptions): string {
  return contents.map((content) => {
    const file = options[content];
    if (file === undefined) return "";
    try {
      const { ino, mtimeMs, size } = statSync(file);
      return `${ino} ${mtimeMs} ${size}`;
    } catch (error) {
      return String((error as { code?: unknown }).code);
    }
  }).join(" | ");
}

function read(options: CertificateFilesOptions): TlsCredentials {
  const texts: { -readonly [Content in keyof TlsCredentials]: string } = {};
  for (const content of contents) {
    const file = options[content];
    if (file === undefined) continue;
    texts[content] = attempt(file, () => decodeText(readFileSync(file), "the file"));
  }
  const { ca, cert, key } = texts;
  const { createPrivateKey, X509Certificate } = nodeCrypto();
  if (ca !== undefined) attempt(options.ca!, () => new X509Certificate(ca));
  if (cert !== undefined && key !== undefined) {
    const leaf = attempt(options.cert!, () => new X509Certificate(cert));
    const privateKey = attempt(options.key!, () => createPrivateKey(key));
    attempt(options.key!, () => {
      if (!leaf.checkPrivateKey(privateKey)) {
        throw new Error(`it is not the key of the certificate in ${options.cert}`);
      }
    });
  }
  return Object.freeze(texts);
}

function attempt<T>(file: string | URL, act: () => T): T {
  try {
    return act();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new TypeError(`Cannot read certificates from ${file}: ${reason}`, { cause });
  }
}
