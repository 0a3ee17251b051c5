import { joined } from "../../transport/_joined.ts";
import type { Conn } from "../../transport/transport.ts";

/** Writes frames to a stream: what comes while one write is under way goes together with the next. */
export class Outbox {
  readonly #conn: Promise<Conn>;
  readonly #failed: (error: unknown) => void;
  #frames: Uint8Array[] = [];
  #isWriting = false;

  /** @param failed Told of the first write that failed. */
  constructor(conn: Promise<Conn>, failed: (error: unknown) => void) {
    this.#conn = conn;
    this.#failed = failed;
  }

  /** Adds a frame. */
  push(frame: Uint8Array): void {
    this.#frames.push(frame);
    if (!this.#isWriting) void this.#write();
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    try {
      const conn = await this.#conn;
      while (this.#frames.length > 0) {
        const frames = this.#frames;
        this.#frames = [];
        await conn.write(frames.length === 1 ? frames[0]! : joined(frames));
      }
    } catch (error) {
      this.#failed(error);
    } finally {
      this.#isWriting = false;
    }
  }
}
