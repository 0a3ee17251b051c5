import type { Engine } from "../../../coordination/engine.ts";
import type { Pipe } from "../engine/pipe.ts";
import { PIPES } from "../engine/pipes.ts";
import { type Link, RemoteLink } from "./link.ts";

/** A link to another member, over a pipe of the engine. */
class PipeLink extends RemoteLink {
  isBacklogged: boolean = false;
  readonly #pipe: Omit<Pipe, "isBacklogged">;

  constructor(engine: Engine, pipe: Omit<Pipe, "isBacklogged">) {
    super(engine);
    this.#pipe = pipe;
  }

  protected write(bytes: Uint8Array): void {
    this.#pipe.write(bytes);
  }

  protected release(): void {
    this.#pipe.close();
  }
}

/** Accepts the links of other members' gateways. Returns a function that opens one to an owner. */
export function serveLinks(engine: Engine, accept: (link: Link) => void): (addr: string) => Link {
  const pipes = engine.connect(PIPES);
  const links = new Map<number, PipeLink>();
  let lastId = 0;
  const add = (id: number): PipeLink => {
    const link = new PipeLink(engine, {
      write: (bytes) => pipes.write(id, bytes),
      close: () => (links.delete(id), pipes.close(id)),
    });
    links.set(id, link);
    return link;
  };
  pipes.listen((id, ...[type, value]) => {
    const link = links.get(id);
    if (type === "accepted") accept(add(id));
    else if (type === "received") link?.receive(value);
    else if (type === "ended") link?.end(value);
    else if (link !== undefined) link.isBacklogged = value;
  }).catch(() => {}); // the engine has ended
  return (addr) => {
    const link = add(++lastId);
    pipes.open(lastId, addr);
    return link;
  };
}
