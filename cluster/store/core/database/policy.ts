import type { Change } from "../change.ts";
import { isNamed } from "../replica/deduplication.ts";
import { CLAIMS, namespaceOf } from "../keys.ts";

/** Which entries the database holds. */
export class PersistencePolicy {
  /** The number of the command that set it. */
  readonly version: number;
  readonly #excluded: ReadonlySet<string>;

  /** @param excluded The namespaces of the stores that are not persisted. */
  constructor(version: number, excluded: readonly string[]) {
    this.version = version;
    this.#excluded = new Set([namespaceOf(CLAIMS), ...excluded]);
  }

  keeps(key: string): boolean {
    return !this.#excluded.has(namespaceOf(key));
  }

  /** Whether a client's deduplication records are stored. A named request begins with its key. */
  keepsClient(client: string): boolean {
    if (!isNamed(client)) return true;
    try {
      return this.keeps(JSON.parse(client)[0]);
    } catch {
      return true;
    }
  }

  /** Whether a change must be in the database before it commits. A call with an `id` must, even if it wrote nothing. */
  covers({ writes, request }: Change): boolean {
    for (const write of writes) if (this.keeps(write[0])) return true;
    return request !== undefined && isNamed(request[0]) && this.keepsClient(request[0]);
  }

  /** The namespaces that this policy keeps and another does not. */
  addedTo(other: PersistencePolicy): string[] {
    return [...other.#excluded].filter((namespace) => !this.#excluded.has(namespace));
  }
}
