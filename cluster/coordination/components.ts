/** Identifies a component of type `T`, in all loaded copies of the package. */
export interface ComponentKey<T> {
  readonly name: string;
  /** Never set: it carries the type. */
  readonly type?: T;
}

/** The components of one side of a member. Each is created on first use, so an unused module is never loaded. */
export class Components {
  readonly #instances = new Map<string, unknown>();

  get<T, Instance extends T>({ name }: ComponentKey<T>, create: () => Instance): Instance {
    let instance = this.#instances.get(name);
    if (instance === undefined) this.#instances.set(name, instance = create());
    return instance as Instance;
  }

  /** A component that was created already. */
  find<T>({ name }: ComponentKey<T>): T | undefined {
    return this.#instances.get(name) as T | undefined;
  }
}
