import { ClusterError } from "../../../coordination/errors.ts";
import { assertNoOptions } from "../../../../kit/pure/arguments.ts";
import { misuse } from "../../../../kit/pure/options.ts";
import { assertNoExtra } from "../../../store/selectors.ts";
import { isPlainObject } from "../../../store/value_forms.ts";
import type { ObjectSocket, ObjectStorage, Self } from "../types.ts";
import { assertName } from "../values.ts";
import { ActivationStorage } from "./storage.ts";
import type { ActiveObject } from "./event.ts";
import type { ObjectScope, PartitionScope } from "./scope.ts";
import type { WriteBarrier } from "./write_barrier.ts";

const MAX_ALARMS = 100;

/** What `self` needs of its activation. */
export interface SelfHost
  extends Pick<ActiveObject, "assertActive" | "writeAlarm">, Pick<Self, "signal" | "sockets"> {
  readonly hasStorage: boolean;
  readonly isStarting: boolean;
  readonly barrier: Pick<WriteBarrier, "write" | "clear" | "growthBytes" | "alarms">;
}

/** The argument of `make`. Its parts are created lazily, as most objects use few of them. */
export class ObjectSelf implements Self {
  readonly key: string;
  readonly token: number;
  readonly #slot: ObjectScope;
  readonly #partition: PartitionScope;
  readonly #activation: SelfHost;
  #storage: ActivationStorage | undefined;

  constructor(slot: ObjectScope, activation: SelfHost) {
    this.#slot = slot;
    this.#partition = slot.partition;
    this.#activation = activation;
    this.key = slot.key;
    this.token = this.#partition.token;
  }

  get signal(): AbortSignal {
    return this.#activation.signal;
  }

  get storage(): ObjectStorage {
    this.#assertHasStorage("use the storage");
    return this.#storage ??= new ActivationStorage(
      this.#slot,
      this.#activation,
      this.#partition.data!,
    );
  }

  get sockets(): ReadonlySet<ObjectSocket> {
    this.#activation.assertActive("use the sockets");
    return this.#activation.sockets;
  }

  get alarm(): Self["alarm"] {
    return (name, at, ...extra: unknown[]) => {
      const action = "set an alarm";
      assertNoExtra(action, extra, "alarm(name, at), and set it again in its handler to repeat it");
      this.#assertHasStorage(action);
      assertName(action, "name", name);
      if (at === undefined) return this.#activation.writeAlarm(name, undefined);
      if (!(at instanceof Date) || Number.isNaN(at.getTime())) {
        throw new TypeError(misuse(action, "'at' must be a valid Date, or undefined", at));
      }
      const { size } = this.#dueTimes().set(name, at.getTime());
      if (size > MAX_ALARMS) {
        const rule = `an object must have at most ${MAX_ALARMS}`;
        throw new ClusterError("tooLarge", misuse(action, rule, size));
      }
      // `make` runs before the alarm that woke the object, and must not replace that alarm.
      const { isStarting, barrier } = this.#activation;
      const isDeferred = isStarting && !barrier.alarms?.has(name) &&
        this.#partition.alarms.setAfterFiring(this.#slot, name, at.getTime());
      if (!isDeferred) this.#activation.writeAlarm(name, at.getTime());
    };
  }

  get alarms(): Self["alarms"] {
    return (options?: unknown) => {
      assertNoOptions("read the alarms", options);
      this.#assertHasStorage("read the alarms");
      return new Map(this.#dueTimes().entries().map(([name, dueMs]) => [name, new Date(dueMs)]));
    };
  }

  get destroy(): Self["destroy"] {
    return (...extra: unknown[]) => {
      const action = "destroy an object";
      this.#assertHasStorage(action);
      if (maySelect(extra)) {
        assertNoExtra(action, extra, "destroy(), which deletes all data of this object");
      }
      this.storage.clear();
      for (const name of this.#dueTimes().keys()) this.#activation.writeAlarm(name, undefined);
    };
  }

  #dueTimes(): Map<string, number> {
    const { barrier } = this.#activation;
    const dueTimes = this.#partition.alarms.dueTimesOf(this.#slot);
    for (const [name, dueMs] of barrier.alarms ?? []) {
      if (dueMs === undefined) dueTimes.delete(name);
      else dueTimes.set(name, dueMs);
    }
    return dueTimes;
  }

  #assertHasStorage(action: string): void {
    this.#activation.assertActive(action);
    if (this.#activation.hasStorage) return;
    throw new TypeError(misuse(action, "the option 'storage' must be true", false));
  }
}

/**
 * Whether the arguments of `destroy` may be meant to select a part. As a callback it is given others:
 * `undefined`, an alarm's name and date, or an instance such as a socket or a response.
 */
function maySelect([first, second]: readonly unknown[]): boolean {
  if (first === undefined || first === null || second instanceof Date) return false;
  return typeof first !== "object" || isPlainObject(first) || first instanceof RegExp ||
    Symbol.iterator in first;
}
