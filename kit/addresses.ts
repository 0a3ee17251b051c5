/**
 * Parses the addresses that users write in options, environment variables and files.
 *
 * @module
 */
import { parseIp, splitHostPort } from "./pure/ip.ts";
import type { HostPort } from "./pure/ip.ts";
import { shown } from "./pure/words.ts";

/** One entry of an address list, with its position. */
export interface AddressEntry {
  /** The entry without surrounding quotes or punctuation. */
  readonly text: string;
  /** Its line number, starting at 1. */
  readonly line: number;
}

/** Options of {@link readAddress}. */
export interface ReadAddressOptions {
  /** The action named in errors, such as `start the node`. */
  readonly action: string;
  /** The subject named in errors, such as `each of 'addresses'`. */
  readonly subject: string;
  /** Whether a default port exists. */
  readonly hasDefaultPort: boolean;
}

/** Comments: `#` anywhere, `//` outside a URL, and `;` at the start of a line. */
const COMMENT = /#.*|(?:^|[\s,;])\/\/.*|^\s*;.*/;
/** An opening bracket, perhaps after a quote, that does not begin an IPv6 address. */
const LIST = /^\s*["']?\s*\[(?![\da-f]*:[\da-f]*:)/i;
const QUOTES = /^["']+|["']+$/g;
const INVISIBLE = /(?![ \t\r\n])[\p{Cc}\p{Z}\p{Default_Ignorable_Code_Point}]/u;

/**
 * Splits a list at line breaks, commas, semicolons or spaces. Entries may be quoted, in JSON or
 * YAML brackets, or after a YAML `- `. `#` begins a comment, as does `//` outside a URL.
 *
 * @throws {SyntaxError} When a bracketed list is unterminated, or is JSON with values other than
 * strings.
 */
export function addressEntries(text: string): readonly AddressEntry[] {
  // `readFile(path, "utf8")` and `$(cat path)` keep a file's byte-order mark.
  const lines = text.replace(/^\ufeff/, "").split(/\r\n?|\n/);
  const content = lines.map((line) => line.replace(COMMENT, "")).join("\n");
  return (LIST.test(content) ? withoutBrackets(content) : content).split("\n").flatMap((line, at) =>
    line.replace(/^[ \t]*-[ \t]+/, "")
      .split(/[ \t,;]+/)
      .map((entry) => entry.replace(QUOTES, ""))
      .filter((entry) => entry !== "")
      .map((entry) => ({ text: entry, line: at + 1 }))
  );
}

/**
 * The entries of several strings, each of which may hold a list. If there are strings but no
 * entries, the strings are returned unchanged, so that an empty address is reported as an error.
 */
export function addressTexts(texts: Iterable<unknown>): readonly unknown[] {
  const given = [...typeof texts === "string" ? [texts] : texts];
  const entries = given.flatMap((text) =>
    typeof text === "string" ? addressEntries(text).map((entry) => entry.text) : [text]
  );
  return entries.length === 0 ? given : entries;
}

/**
 * Reads one entry: `host`, `host:port`, `[v6]`, `[v6]:port`, a bare IPv6 address, or a URL with a port and no path.
 *
 * @throws {TypeError} When it is invalid. The message names the violated rule.
 */
export function readAddress(text: unknown, options: ReadAddressOptions): HostPort {
  const { action, subject, hasDefaultPort } = options;
  const read = typeof text === "string" ? readOne(text, hasDefaultPort) : "must be a string";
  if (typeof read !== "string") return read;
  const value = typeof text === "string" ? text.replace(/\/\/.*@/, "//…@") : text; // no password in a log
  throw new TypeError(`Cannot ${action} as ${subject} ${read}: current value is ${shown(value)}`);
}

const HOST_PORT = "must be host:port with a port from 1 to 65535";

/** The address, or the rule that it breaks. */
function readOne(text: string, hasDefaultPort: boolean): HostPort | string {
  if (INVISIBLE.test(text)) return "must have no invisible characters";
  const [, scheme, address = ""] = /^([a-z][a-z\d+.-]*:\/\/)?(.*?)\/?$/i.exec(text.trim()) ?? [];
  const split = splitHostPort(address);
  if (split === undefined) {
    if (address === "" || /^:\d*$/.test(address)) return "must have a host before the port";
    if (address.includes("@")) return "must be host:port, without a user";
    if (address.includes("/")) return "must be host:port, without a path or the length of a prefix";
    if (/^[^[].*:.*:/.test(address)) {
      return "must be host:port, with an IPv6 address in brackets: [2001:db8::1]:8080";
    }
    return HOST_PORT;
  }
  const { host, port } = split;
  if (port === undefined && (scheme !== undefined || !hasDefaultPort)) return HOST_PORT;
  if (parseIp(host) !== undefined) return split;
  if (/^[\d.]+$/.test(host)) return "must have a name or a whole IP address before the port";
  if (/[^\p{L}\p{M}\p{N}._-]/u.test(host)) return "must have no other characters than a name has";
  return split;
}

function withoutBrackets(text: string): string {
  let list: unknown;
  try {
    list = JSON.parse(text);
  } catch {
    // edited by hand: comments, a comma too many
  }
  if (Array.isArray(list) && !list.every((entry) => typeof entry === "string")) {
    throw new SyntaxError("Cannot read addresses as the JSON must be an array of strings");
  }
  const end = text.lastIndexOf("]");
  if (text.split("[").length > text.split("]").length) {
    throw new SyntaxError("Cannot read addresses as their list must end with ]");
  }
  return `${text.slice(0, end)} ${text.slice(end + 1)}`.replace("[", " ");
}
