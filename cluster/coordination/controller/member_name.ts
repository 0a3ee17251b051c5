/**
 * A member's name. A default name is an address, which another container may have had before, so it
 * is provisional until a directory records a name or a cluster admits the member.
 *
 * @module
 */
import type { StrategyOptions } from "../strategy.ts";

type NameOptions = Pick<StrategyOptions, "name" | "isUnnamed" | "random" | "logger" | "profile">;

/** The name of one process. */
export class MemberName {
  readonly #options: NameOptions;
  #value: string;
  #isProvisional: boolean;

  constructor(options: NameOptions) {
    this.#options = options;
    this.#value = options.name;
    this.#isProvisional = options.isUnnamed === true;
  }

  get value(): string {
    return this.#value;
  }

  /** Whether the name may still change. */
  get isProvisional(): boolean {
    return this.#isProvisional;
  }

  /** Makes the name final. @param recorded The name in the member's directory. */
  keep(recorded: string = this.#value): void {
    if (this.#isProvisional) this.#value = recorded;
    this.#isProvisional = false;
  }

  /**
   * Gives way to a directory that has the default name. With a directory, the suffix is random, since a
   * counter could repeat a name that the cluster has forgotten. Without one it is fixed, so that the
   * member's next process replaces this one.
   */
  addSuffix(): void {
    if (!this.#isProvisional) return;
    const { name, random, logger, profile } = this.#options;
    const suffix = profile().disk === undefined && this.#value === name
      ? "memory"
      : Math.floor(random() * 2 ** 24).toString(16).padStart(6, "0");
    this.#value = `${name}-${suffix}`;
    logger.warn("takes another name, as its address names a member with another directory", {
      name: this.#value,
    });
  }
}
