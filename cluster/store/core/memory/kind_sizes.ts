import { ALARMS, kindPrefixesOf, namespaceOf, OBJECTS_NAMESPACE } from "../keys.ts";

const ALARMS_NAMESPACE = /* @__PURE__ */ namespaceOf(ALARMS);
const LEADING_JSON_STRING = /^"(?:[^"\\]|\\.)*"/;

/** The stored data of one kind of objects. */
export interface KindSize {
  readonly name: string;
  /** The objects that have entries in their storage. */
  stored: number;
  alarms: number;
  bytes: number;
}

/** Counts the data of each kind of objects in one replica, so that no report has to scan it. */
export class KindSizes {
  readonly all: Map<string, KindSize> = new Map();
  /** Consecutive writes of a kind need no parsing. */
  #last: { readonly size: KindSize; readonly storage: string; readonly alarms: string } | undefined;

  /** Counts a write by the bytes, keys and groups that it has added. Other modules' keys are ignored. */
  add(namespace: string, key: string, bytes: number, keys: number, groups: number): void {
    const isAlarm = namespace === ALARMS_NAMESPACE;
    if (!isAlarm && namespace !== OBJECTS_NAMESPACE) return;
    if (!this.#last || !key.startsWith(isAlarm ? this.#last.alarms : this.#last.storage)) {
      const name = kindAt(key, (isAlarm ? ALARMS : namespace).length + 1);
      if (name === undefined) return;
      const size = this.all.get(name) ?? { name, stored: 0, alarms: 0, bytes: 0 };
      this.all.set(name, size);
      this.#last = { size, ...kindPrefixesOf(name) };
    }
    const { size } = this.#last;
    size.bytes += bytes;
    if (isAlarm) size.alarms += keys;
    else size.stored += groups;
    if (size.stored + size.alarms > 0) return;
    this.all.delete(size.name);
    this.#last = undefined;
  }

  clear(): void {
    this.all.clear();
    this.#last = undefined;
  }
}

/** A key from a peer or a backup may be malformed. */
function kindAt(key: string, start: number): string | undefined {
  try {
    return JSON.parse(LEADING_JSON_STRING.exec(key.slice(start))?.[0] ?? "");
  } catch {
    return undefined;
  }
}
