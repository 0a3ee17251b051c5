/**
 * The key space of a partition. A store's keys are `name\0key`. Other modules use groups, whose
 * keys are `\0["module",…]\0name`. The groups of all releases are listed here, since replicas count
 * and store them without any code of their services.
 *
 * @module
 */

/** The prefix of all keys of one group. */
export function groupOf(...parts: readonly string[]): string {
  return `\0${JSON.stringify(parts)}\0`;
}

/** The group of scheduled jobs, locks and singletons. */
export const JOBS_GROUP: string = /* @__PURE__ */ groupOf("jobs");

/** The group of all queues' tasks. */
export const TASKS: string = /* @__PURE__ */ groupOf("tasks");
/** The group of the states of those tasks that were claimed before. */
export const TASK_STATES: string = /* @__PURE__ */ groupOf("task states");
/** The group of the results of tasks. */
export const TASK_RESULTS: string = /* @__PURE__ */ groupOf("task results");
/** The group of the recent claims of rate-limited keys. */
export const TASK_RATES: string = /* @__PURE__ */ groupOf("task rates");
/** The namespaces whose keys name a queue after their group. */
export const QUEUE_NAMESPACES: readonly string[] = /* @__PURE__ */ [
  TASKS,
  TASK_STATES,
  TASK_RESULTS,
  TASK_RATES,
]
  .map(namespaceOf);

/** The group of all that BullMQ's queues store. */
export const BULLMQ: string = /* @__PURE__ */ groupOf("bullmq");
export const BULLMQ_NAMESPACE: string = /* @__PURE__ */ namespaceOf(BULLMQ);

/** The namespace of the storage of objects, each of which has a group. */
export const OBJECTS_NAMESPACE: string = /* @__PURE__ */ namespaceOf(
  /* @__PURE__ */ groupOf("object"),
);
/** The group of all objects' alarms. */
export const ALARMS: string = /* @__PURE__ */ groupOf("alarms");

/** The namespace of the records with which objects remember the name of a deleted last entry. */
export const APPENDED_NAMESPACE: string = /* @__PURE__ */ namespaceOf(
  /* @__PURE__ */ groupOf("appended"),
);
/** The key of a partition's high-water mark of appended names. */
export const APPEND_MARK: string = /* @__PURE__ */ groupOf("append mark");
/** The group of tombstones. Each is named after the group that it clears. */
export const TOMBSTONES: string = /* @__PURE__ */ groupOf("tombstones");

/** The prefixes of all keys of one kind of objects. */
export function kindPrefixesOf(
  kind: string,
): { storage: string; alarms: string; appended: string } {
  const name = JSON.stringify(kind);
  return {
    storage: `${OBJECTS_NAMESPACE},${name},`,
    alarms: `${ALARMS}[${name},`,
    appended: `${APPENDED_NAMESPACE},${name},`,
  };
}

/**
 * The lists or sets of one name are kept as a store whose name has such a prefix. They thus have its
 * policy, its share of the budget and its scans.
 */
export const LIST_PREFIX = "\x01list:";
export const SET_PREFIX = "\x01set:";
/** After its namespace, the key of a large collection's item begins with this. */
export const COLLECTION_ITEM = "i";
/** The group under which the procedure and the stored format of all collections are known. */
export const COLLECTIONS: string = /* @__PURE__ */ groupOf("collections");
const COLLECTIONS_NAMESPACE = /* @__PURE__ */ namespaceOf(COLLECTIONS);

/** Whether a key, a namespace or the name of a store belongs to lists or sets. */
export function isCollectionKey(key: string): boolean {
  return key.charCodeAt(0) === 1 && (key.startsWith(LIST_PREFIX) || key.startsWith(SET_PREFIX));
}

/** The types of data that are kept as stores, as operators name them. */
export type StoreType = "store" | "lists" | "sets";

/** Returns the type and the application's name of the data that is kept under a store's name. */
export function parseStoreName(store: string): { readonly type: StoreType; readonly name: string } {
  if (store.startsWith(LIST_PREFIX)) {
    return { type: "lists", name: store.slice(LIST_PREFIX.length) };
  }
  if (store.startsWith(SET_PREFIX)) return { type: "sets", name: store.slice(SET_PREFIX.length) };
  return { type: "store", name: store };
}

/** The inverse of {@link parseStoreName}. */
export function storeNameOf(type: StoreType, name: string): string {
  return type === "store" ? name : (type === "lists" ? LIST_PREFIX : SET_PREFIX) + name;
}

/** The namespace under which the service of a key has its procedure and its stored format. */
export function serviceNamespaceOf(key: string): string {
  return isCollectionKey(key) ? COLLECTIONS_NAMESPACE : namespaceOf(key);
}

/** The group of the claims of `getOrSet`. */
export const CLAIMS: string = /* @__PURE__ */ groupOf("claims");

/** Whether a key belongs to a group, not to a store. */
export function isGrouped(key: string): boolean {
  return key.charCodeAt(0) === 0;
}

/** The prefix that all keys of the same store, or of the same module's groups, share. */
export function namespaceOf(key: string): string {
  return key.slice(0, (isGrouped(key) ? key.indexOf('"', 3) : key.indexOf("\0")) + 1);
}

/** The store in which adapters record whether their default store evicts. It does not block a restore. */
export const EVICTION_CLAIMS_STORE = "adapters:evict";

/** The namespace of a store. */
export function storeNamespace(name: string): string {
  return `${name}\0`;
}

/** The queue of a key in one of {@link QUEUE_NAMESPACES}. */
export function queueOf(key: string): string {
  const start = key.indexOf("\0", 1) + 1;
  return key.slice(start, key.indexOf("\0", start));
}
