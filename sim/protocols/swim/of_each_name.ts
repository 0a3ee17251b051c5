import type { Life } from "../../observation.ts";

/** Creates a map by peer name for each process, so a message needs only one process lookup. */
export function ofEachName<T>(): (life: Life) => Map<string, T> {
  const ofLives = new WeakMap<Life, Map<string, T>>();
  let whose: Life | undefined;
  let its = new Map<string, T>();
  return (life) => {
    if (life === whose) return its;
    whose = life;
    its = ofLives.get(life) ?? new Map();
    ofLives.set(life, its);
    return its;
  };
}
