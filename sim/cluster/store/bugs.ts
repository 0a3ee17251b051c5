import type { ClusterBug } from "../../planted/cluster.ts";

/** The bugs of stores that the simulator must find. */
export const storeBugs: readonly ClusterBug[] = Object.freeze([
  {
    name: "replica-answers-unsynced",
    what: "A replica answers before its disk has the change.",
    patches: [{
      file: "store/data.ts",
      search: "journal === undefined ? answer : journal.synced().then(() => answer)",
      replace: "answer",
    }],
  },
  {
    name: "leader-confirms-unsynced",
    what: "A leader confirms before its own disk has the change.",
    patches: [{
      file: "store/core/reign.ts",
      search: "Math.min(this.copy.last, this.saved)",
      replace: "this.copy.last",
    }],
  },
  {
    name: "log-never-synced",
    what: "The log is written, and not synced.",
    patches: [{ file: "store/wal/log_file.ts", search: "await file.sync();", replace: "" }],
  },
  {
    name: "snapshot-without-tail",
    what: "A snapshot leaves out changes that are not known to be confirmed.",
    patches: [{
      file: "store/core/image.ts",
      search: "copy.log.after(copy.done, Infinity)",
      replace: "copy.log.after(copy.last, Infinity)",
    }],
  },
  {
    name: "failed-batch-dropped",
    what: "What a full disk did not take counts as written.",
    patches: [{
      file: "store/wal/journal.ts",
      search: "if (!hadFailed) {",
      replace: "this.#batches.shift()?.synced.resolve();\n      if (!hadFailed) {",
    }],
  },
  {
    name: "emptied-disk-trusted",
    what: "A member whose data was deleted says that it has everything.",
    patches: [{
      file: "store/persistence.ts",
      search: '!forgets && root !== ""',
      replace: "!forgets",
    }],
  },
  {
    name: "last-replica-ignored",
    what: "A change is confirmed without the last replica.",
    patches: [{
      file: "store/core/reign.ts",
      search: "for (const copy of synced) {",
      replace: "for (const copy of synced.slice(0, 2)) {",
    }],
  },
  {
    name: "promoted-unawaited",
    what: "A copy is not waited for while it is being committed as synced.",
    patches: [{
      file: "store/core/reign.ts",
      search: "if (counted) all = Math.min(all, match);",
      replace: "",
    }],
  },
  {
    name: "old-tail-kept",
    what: "A replica keeps what an earlier leader had left unconfirmed.",
    patches: [{
      file: "store/core/copy.ts",
      search: "this.log.reignAt(position) !== change.reign",
      replace: "position > this.last",
    }],
  },
  {
    name: "read-before-ready",
    what: "A new leader answers before its first change is confirmed.",
    patches: [{
      file: "store/core/reign.ts",
      search: "return this.copy.done >= this.#from;",
      replace: "return true;",
    }],
  },
  {
    name: "repetition-applied",
    what: "A write that is sent again is carried out again.",
    patches: [{
      file: "store/leading.ts",
      search: 'if (known !== undefined) return { type: "done", ...known };',
      replace: "",
    }],
  },
  {
    name: "condition-ignores-unconfirmed",
    what: "An update overlooks a write that is not confirmed yet.",
    patches: [{ file: "store/leading.ts", search: "this.#unconfirmed.get(key) ?? ", replace: "" }],
  },
  {
    name: "whole-before-pieces",
    what: "A new copy counts as whole before its entries came.",
    patches: [{
      file: "store/core/copy.ts",
      search: "this.#pieces.size < this.#pieceCount || ",
      replace: "",
    }],
  },
  {
    name: "deposed-leader-reads",
    what: "A leader serves reads after its lease has expired.",
    patches: [{ file: "store/leading.ts", search: " && this.#options.holds()", replace: "" }],
  },
  {
    name: "nearest-reads-unfinished",
    what: "A member reads its own replica before that is in sync.",
    patches: [{
      file: "store/data.ts",
      search: "held?.isSynced === true ? held.copy : undefined",
      replace: "held?.copy",
    }],
  },
  {
    name: "id-ignored",
    what: "A write that is repeated with its `id` is applied again.",
    patches: [{
      file: "store/requests.ts",
      search: "if (id === undefined) return",
      replace: "if (id !== null) return",
    }],
  },
  {
    name: "leader-only-write-dropped",
    what: 'A write with `confirm: "leader"` is acknowledged and dropped.',
    patches: [{
      file: "store/leading.ts",
      search: "this.#requests.add(request);",
      replace: "if (hurry) return WRITTEN;\n    this.#requests.add(request);",
    }],
  },
  {
    name: "led-entries-outlive-leadership",
    what: "`entries({ led: true })` goes on after the leadership has moved.",
    patches: [{
      file: "store/store.ts",
      search: "!== copy) break;",
      replace: "!== copy) void key;",
    }],
  },
  {
    name: "survivors-ignored",
    what: "After a re-bootstrap partitions start empty, though replicas are left.",
    trips: "given up after a re-bootstrap",
    patches: [{
      file: "coordination/controller/replica_recovery.ts",
      search: "if (newest === undefined)",
      replace: "if (newest === undefined || synced.length > 0)",
    }],
  },
  {
    name: "oldest-replica-chosen",
    what: "After a re-bootstrap the oldest replica is chosen.",
    trips: "has newer committed writes",
    patches: [{
      file: "coordination/controller/replica_recovery.ts",
      search: "...others] = copies;",
      replace: "...others] = copies.reverse();",
    }],
  },
]);
