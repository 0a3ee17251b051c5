/**
 * The keys under which objects store their entries and alarms.
 *
 * @module
 */
import type { StoredFormat } from "../../member/backup/stored_formats.ts";
import {
  ALARMS,
  APPEND_MARK,
  APPENDED_NAMESPACE,
  groupOf,
  namespaceOf,
  OBJECTS_NAMESPACE,
} from "../../store/core/keys.ts";

type StorageGroup = readonly [tag: "object", kind: string, key: string];
type AlarmName = readonly [kind: string, key: string, name: string];

/** The group of one object's entries. */
export function storageGroupOf(kind: string, key: string): string {
  return groupOf(...["object", kind, key] satisfies StorageGroup);
}

/** Returns the key of the object that a group, or an entry of that group, belongs to. */
export function objectKeyOf(stored: string): string {
  const [, , key]: StorageGroup = JSON.parse(stored.slice(1, stored.indexOf("\0", 1)));
  return key;
}

/** The key of the record that holds an object's last appended name, given the group of its entries. */
export function appendRecordOf(group: string): string {
  return APPENDED_NAMESPACE + group.slice(OBJECTS_NAMESPACE.length);
}

/** Reads a record or a high-water mark. One from a backup may be malformed. */
export function appendMarkOf(text: string | undefined): number {
  return /^\d{1,15}$/.test(text ?? "") ? Number(text) : 0;
}

/** The key of one alarm. */
export function storedAlarmKey(...name: AlarmName): string {
  return ALARMS + JSON.stringify(name);
}

export const OBJECT_KEYS: StoredFormat = {
  namespaces: [OBJECTS_NAMESPACE, APPENDED_NAMESPACE, /* @__PURE__ */ namespaceOf(ALARMS)],
  userData: "objects",
  placementKeyOf(stored) {
    if (!stored.startsWith(ALARMS)) return objectKeyOf(stored);
    const [, key]: AlarmName = JSON.parse(stored.slice(ALARMS.length));
    return key;
  },
};

/** A restore may place an object in any partition, so each gets the highest mark. */
export const APPEND_MARK_KEY: StoredFormat = {
  namespaces: [/* @__PURE__ */ namespaceOf(APPEND_MARK)],
  placementKeyOf: () => "",
  merge: (restored, own) => String(Math.max(appendMarkOf(restored), appendMarkOf(own))),
  isInEveryPartition: true,
};
