import { ClusterError } from "../../coordination/errors.ts";
import { misuse } from "../../kit/pure/options.ts";
import type { ObjectSocket, ObjectStorage, Self } from "../types.ts";
import { assertName } from "../values.ts";
import type { Life } from "./activation.ts";
import { Storage } from "./storage.ts";

const MOST_ALARMS = 100;

/** What `make` is given. Each part is made when it is first asked for: most objects use few. */
export class ObjectSelf implements Self {
  readonly key: string;
  readonly token: number;
  readonly #life: Life;
  #storage: Storage | undefined;

  constructor(life: Life) {
    this.#life = life;
    this.key = life.slot.key;
    this.token = life.slot.reign.token;
  }

  get signal(): AbortSignal {
    return this.#life.signal;
  }

  get storage(): ObjectStorage {
    this.#assertStores("use the storage");
    return this.#storage ??= new Storage(this.#life, this.#life.slot.reign.data!);
  }

  get sockets(): ReadonlySet<ObjectSocket> {
    this.#life.assertLives("use the sockets");
    return this.#life.sockets;
  }

  get alarm(): Self["alarm"] {
    return (name, at) => {
      const action = "set an alarm";
      this.#assertStores(action);
      assertName(action, "name", name);
      if (at === undefined) return this.#life.saving.alarm(name, undefined);
      if (!(at instanceof Date) || Number.isNaN(at.getTime())) {
        throw new TypeError(misuse(action, "'at' must be a valid Date, or undefined", at));
      }
      const { size } = this.#dueTimes().set(name, at.getTime());
      if (size > MOST_ALARMS) {
        const rule = `an object must have at most ${MOST_ALARMS}`;
        throw new ClusterError("tooLarge", misuse(action, rule, size));
      }
      // `make` runs before the alarm that woke the object, and must not replace that alarm.
      const { phase, saving, slot } = this.#life;
      const isDeferred = phase === "starting" && !saving.alarms?.has(name) &&
        slot.reign.alarms.setAfterRinging(slot, name, at.getTime());
      if (!isDeferred) saving.alarm(name, at.getTime());
    };
  }

  get alarms(): Self["alarms"] {
    return () => {
      this.#assertStores("read the alarms");
      return new Map(this.#dueTimes().entries().map(([name, dueMs]) => [name, new Date(dueMs)]));
    };
  }

  get destroy(): Self["destroy"] {
    return () => {
      this.#assertStores("destroy an object");
      this.storage.clear();
      for (const name of this.#dueTimes().keys()) this.#life.saving.alarm(name, undefined);
    };
  }

  #dueTimes(): Map<string, number> {
    const { slot, saving } = this.#life;
    const dueTimes = slot.reign.alarms.dueTimesOf(slot);
    for (const [name, dueMs] of saving.alarms ?? []) {
      if (dueMs === undefined) dueTimes.delete(name);
      else dueTimes.set(name, dueMs);
    }
    return dueTimes;
  }

  #assertStores(action: string): void {
    this.#life.assertLives(action);
    if (this.#life.population.kind.storage) return;
    throw new TypeError(misuse(action, "the option 'storage' must be true", false));
  }
}
