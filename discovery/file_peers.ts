/**
 * Peers listed in a file.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { addressEntries, readAddress } from "../kit/addresses.ts";
import { decodeText } from "../kit/text.ts";
import { checkOptions, misuse } from "./_options.ts";
import { allFailed, reported } from "./_outcome.ts";
import type { Discovery } from "./discovery.ts";
import type { DnsResolver } from "./dns_resolver.ts";
import { resolveAll } from "./resolve_all.ts";

/** Options of {@link filePeers}. */
export interface FilePeersOptions {
  /** The path of the file. */
  readonly path: string | URL;
  /** The port of addresses without one, 1 to 65535. */
  readonly port?: number;
  /**
   * Return only addresses of this family.
   *
   * @default {undefined} both
   */
  readonly family?: 4 | 6;
  /** Resolves host names. The default is the system's resolver. */
  readonly resolver?: DnsResolver;
}

/**
 * Parses a list of addresses, separated by lines, commas, semicolons or spaces. Quotes, brackets
 * and a leading `- ` are ignored, and `#` and `//` begin a comment. Invalid entries are returned
 * unchanged, for {@link resolveAll} to reject.
 *
 * @throws {SyntaxError} When a bracket is not closed, or a JSON array has items other than strings.
 */
export function parsePeers(text: string): readonly string[] {
  return addressEntries(text).map((entry) => entry.text);
}

/**
 * Discovers the peers listed in a file, which is read again each time. It must be UTF-8, in
 * any form that {@link parsePeers} accepts, such as one address a line or a JSON array. Host names
 * resolve to all their addresses. An invalid line is skipped, and reported to `onFailure` with its
 * number. Replace the file by renaming, so that a partial file is never read.
 *
 * @throws {TypeError} When an option is missing, unknown or of the wrong type.
 * @throws {RangeError} When `port` or `family` is out of range.
 *
 * @example Usage
 * ```ts
 * import { filePeers } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 * import { mkdtemp, rm, writeFile } from "node:fs/promises";
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 *
 * const folder = await mkdtemp(join(tmpdir(), "peers-"));
 * const path = join(folder, "peers.txt");
 * await writeFile(path, "10.0.0.1        # rack 1\n10.0.0.2:9090\n");
 * assertEquals(await filePeers({ path, port: 8080 }).discover(), ["10.0.0.1:8080", "10.0.0.2:9090"]);
 * await rm(folder, { recursive: true });
 * ```
 */
export function filePeers(options: FilePeersOptions): Discovery {
  checkOptions(options, ["path", "port", "family", "resolver"]);
  const { path, port, ...rest } = options;
  if (!(path instanceof URL) && (typeof path !== "string" || path === "")) {
    throw misuse(TypeError, "'path' must be a path or a URL", path);
  }
  const source = `file ${path}`;
  return Object.freeze<Discovery>({
    source,
    async discover(given = {}) {
      const { signal, onFailure } = given;
      signal?.throwIfAborted();
      const bytes = () => readFile(path, signal === undefined ? {} : { signal });
      const content = await reported(source, given, bytes);
      const addresses: string[] = [];
      const errors: unknown[] = [];
      const skipIfInvalid = (read: () => void): void => {
        try {
          read();
        } catch (error) {
          errors.push(error);
          onFailure?.(Object.freeze({ source, error, isInvalid: true }));
        }
      };
      skipIfInvalid(() => {
        for (const { text, line } of addressEntries(decodeText(content, String(path)))) {
          skipIfInvalid(() => {
            const subject = `line ${line} of ${path}`;
            readAddress(text, {
              action: "read a peer",
              subject,
              hasDefaultPort: port !== undefined,
            });
            addresses.push(text);
          });
        }
      });
      if (addresses.length === 0 && errors.length > 0) {
        throw allFailed(errors, `Cannot discover peers by ${source}`);
      }
      return await resolveAll(addresses, {
        ...rest,
        ...given,
        ...(port === undefined ? {} : { defaultPort: port }),
      });
    },
  });
}
