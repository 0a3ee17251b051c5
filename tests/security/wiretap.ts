import { connect, createServer, type Server, type Socket } from "node:net";

/** Relays a loopback port to a member, and looks for a text in both directions. */
export class Wiretap implements Disposable {
  bytes: number = 0;
  hasSeenText: boolean = false;
  readonly #server: Server;

  constructor(port: number, memberPort: number, text: string) {
    const relay = (from: Socket, to: Socket) => {
      let recent = "";
      from.setNoDelay(true).on("error", () => to.destroy()).on("data", (chunk) => {
        recent = recent.slice(-text.length) + chunk.toString("latin1");
        this.hasSeenText ||= recent.includes(text);
        this.bytes += chunk.length;
      }).pipe(to);
    };
    this.#server = createServer((caller) => {
      const member = connect(memberPort, "127.0.0.1");
      relay(caller, member);
      relay(member, caller);
    }).listen(port, "127.0.0.1");
  }

  [Symbol.dispose](): void {
    this.#server.close();
  }
}
