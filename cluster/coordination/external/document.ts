/**
 * The layout in the service: `controller` is JSON; `state` and each setting, keyed by its version, are
 * gzipped JSON. A setting is visible once `state` lists its version, so changes that span
 * transactions stay atomic.
 *
 * @module
 */
import { gunzipSync, gzipSync } from "node:zlib";
import { SETTING, STATE } from "../codec.ts";
import type { Change, Service } from "./key_value.ts";
import { NO_STATE, type SettingRecord, type State } from "../core/state.ts";
import type { Document } from "./core/history.ts";

/** The keys of one cluster. */
export interface Keys {
  readonly prefix: string;
  readonly controller: string;
  readonly state: string;
  /** Prefix of the settings' keys. */
  readonly settings: string;
  /** A newcomer's report that it cannot reach the controller. */
  readonly unreached: string;
  /** The members that started before the first partition was assigned. */
  readonly starting: string;
}

/** Escapes the name, so that a slash cannot reach another cluster's keys. */
export function keysOf(prefix: string, clusterName: string): Keys {
  const own = `${prefix.replace(/\/$/, "")}/${encodeURIComponent(clusterName.toWellFormed())}/`;
  return {
    prefix: own,
    controller: `${own}controller`,
    state: `${own}state`,
    settings: `${own}settings/`,
    unreached: `${own}unreached`,
    starting: `${own}starting`,
  };
}

/** What the keys hold. `later`: a later version of this library wrote it. */
export type Stored = Document | "nothing" | "damaged" | "later";

/** Cause and remedy for an unusable document. */
export function textOf(
  stored: Exclude<Stored, Document>,
  { prefix }: Keys,
  { name, locatedBy }: Service,
): string {
  return {
    nothing:
      `${name} has no cluster below ${prefix}: start a member, or correct ${locatedBy} or 'clusterName'`,
    damaged:
      `${name} has keys below ${prefix} that are damaged: restore them, or delete them to start a new cluster`,
    later: `${name} has keys of a later version below ${prefix}: update this program`,
  }[stored];
}

const FORMAT = 1;
const MAX_UNPACKED_BYTES = 64 * 1024 * 1024;

/**
 * What to write, in this order.
 *
 * @param before What the service holds.
 */
export function changesOf(keys: Keys, before: State, document: Document): readonly Change[] {
  const { settings } = document.state;
  const [old, kept] = [new Set(before.settings), new Set(settings)];
  const state = {
    ...STATE.encode({ ...document.state, settings: [] }) as object,
    settings: settings.map(({ version }) => version),
  };
  const keyOf = ({ version }: SettingRecord) => keys.settings + version;
  return [
    ...settings.filter((one) => !old.has(one)).map((
      one,
    ): Change => [keyOf(one), packed(SETTING.encode(one))]),
    [keys.state, packed({ format: FORMAT, ...document, state })],
    ...before.settings.filter((one) => !kept.has(one)).map((
      one,
    ): Change => [keyOf(one), undefined]),
  ];
}

/** Reads documents, decompressing each value once. */
export class DocumentReader {
  readonly #keys: Keys;
  readonly #settings = new WeakMap<Uint8Array, SettingRecord>();
  #last: { readonly bytes: Uint8Array; readonly size: number; readonly stored: Stored } | undefined;

  constructor(keys: Keys) {
    this.#keys = keys;
  }

  read(entries: ReadonlyMap<string, Uint8Array>): Stored {
    const bytes = entries.get(this.#keys.state);
    if (bytes === undefined) return "nothing";
    if (this.#last?.bytes !== bytes || this.#last.size !== entries.size) {
      this.#last = { bytes, size: entries.size, stored: this.#read(bytes, entries) };
    }
    return this.#last.stored;
  }

  #read(bytes: Uint8Array, entries: ReadonlyMap<string, Uint8Array>): Stored {
    try {
      const { format, ...document } = JSON.parse(unpacked(bytes));
      if (format !== FORMAT) return format > FORMAT ? "later" : "damaged";
      document.state = STATE.decode(document.state);
      document.state.settings = document.state.settings.map((version: number) => {
        const value = entries.get(this.#keys.settings + version)!;
        if (!this.#settings.has(value)) {
          this.#settings.set(value, SETTING.decode(JSON.parse(unpacked(value))));
        }
        return this.#settings.get(value);
      });
      return isDocument(document) ? document : "damaged";
    } catch {
      return "damaged";
    }
  }
}

/** The document in the value of the `state` key, without its settings. `undefined` if it is unusable. */
export function withoutSettings(bytes: Uint8Array | undefined): Document | undefined {
  try {
    const document = JSON.parse(unpacked(bytes!));
    document.state = { ...STATE.decode(document.state), settings: [] };
    return isDocument(document) ? document : undefined;
  } catch {
    return undefined;
  }
}

function isDocument({ state, gaps }: Document): boolean {
  return isState(state) && gaps.every(Array.isArray);
}

/** Whether a parsed value has the shape of a state. */
export function isState(value: unknown): value is State {
  const { cluster, baseVersion, version, members, partitions, settings, departed } = Object(
    value,
  ) as State;
  return typeof cluster === "string" && [baseVersion, version].every(Number.isSafeInteger) &&
    [members, partitions, settings, departed].every(Array.isArray) && partitions.length > 0 &&
    members.every((one) => typeof one?.id === "string" && typeof one.addr === "string") &&
    partitions.every((one) => Array.isArray(one?.inSync) && Array.isArray(one.lagging)) &&
    settings.every((one) => typeof one?.name === "string" && typeof one.text === "string");
}

/**
 * Freezes a state, sharing unchanged objects with the previous one: views, hooks and watchers
 * compare by identity.
 */
export function shareUnchanged(state: State, before: State = NO_STATE): State {
  const byName = <T extends { readonly name: string }>(all: readonly T[], old: readonly T[]) => {
    const named = new Map(old.map((one) => [one.name, one]));
    const own = all.map((one) => shared(one, named.get(one.name)));
    const isSame = own.length === old.length && own.every((one, at) => one === old[at]);
    return isSame ? old : Object.freeze(own);
  };
  const { members, settings, partitions } = before;
  const old = state.cluster === before.cluster ? partitions : [];
  return Object.freeze({
    ...shared({
      ...state,
      members,
      settings,
      partitions: state.partitions.map((one, at) =>
        one.version === old[at]?.version ? old[at] : one
      ),
    }, before),
    members: byName(state.members, before.members),
    settings: byName(state.settings, before.settings),
  });
}

function shared<T>(value: T, before: unknown): T {
  if (value === before || typeof value !== "object" || value === null) return value;
  const old = Object(before);
  const parts = Object.entries(value).map(([key, part]) => [key, shared(part, old[key])] as const);
  const isSame = old === before && Object.keys(old).length === parts.length &&
    parts.every(([key, part]) => part === old[key]);
  return isSame ? old : Object.freeze(
    Array.isArray(value) ? parts.map(([, part]) => part) : Object.fromEntries(parts),
  ) as T;
}

function packed(value: unknown): Uint8Array {
  return gzipSync(JSON.stringify(value), { level: 3 });
}

function unpacked(bytes: Uint8Array): string {
  return gunzipSync(bytes, { maxOutputLength: MAX_UNPACKED_BYTES }).toString();
}
