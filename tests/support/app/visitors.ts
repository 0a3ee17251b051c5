/**
 * The load on the example: logged-in users who read, send messages and start tasks.
 *
 * @module
 */
import { deadline } from "@std/async";
import { io, type Socket } from "socket.io-client";
import { Connection } from "./connection.ts";
import type { Visit } from "./crowd.ts";

/** Connections, each with one request in flight. */
export const CALLERS = 60;
const CITIES = 100;
const DELIVERY_TIMEOUT_MS = 90_000;

/** Connects a Socket.IO client with a session. */
export async function openSocket(port: number, cookie: string): Promise<Socket> {
  const socket = io(`http://127.0.0.1:${port}`, {
    transports: ["websocket"],
    extraHeaders: { cookie },
    reconnection: false,
    forceNew: true,
  });
  await new Promise<void>((resolve, reject) =>
    socket.once("connect", resolve).once("connect_error", reject)
  );
  return socket;
}

/** Of 20 requests, 18 read the cache, one broadcasts and one adds a task. Each has a session and a rate limit. */
export class Visitors implements Disposable {
  readonly #ports: readonly number[];
  readonly #connections: readonly Connection[];
  readonly #cookies: string[] = [];
  readonly #sockets: Socket[] = [];
  readonly #logins = new WeakMap<Visit, Promise<string>>();
  #requests = 0;
  #missingEvents = 0;
  #onDelivered: (() => void) | undefined;

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.#connections = Array.from(
      { length: CALLERS },
      (_, i) => new Connection(ports[i % ports.length]!),
    );
  }

  /** Logs the users in. The first one has a socket on each copy, and owns all tasks. */
  async logIn(users: number): Promise<void> {
    await Promise.all(this.#connections.map(async (connection, first) => {
      for (let i = first; i < users; i += CALLERS) {
        this.#cookies[i] = await connection.logIn(`user-${i}`);
      }
    }));
    for (const port of this.#ports) {
      const socket = await openSocket(port, this.#cookies[0]!);
      this.#sockets.push(socket.onAny(() => --this.#missingEvents <= 0 && this.#onDelivered?.()));
    }
  }

  /** Makes the next request of a visit. Its first one logs in. */
  async visit(caller: number, visit: Visit): Promise<void> {
    const known = this.#logins.get(visit);
    if (known !== undefined) return await this.request(caller, await known);
    const login = this.#connections[caller]!.logIn(`visitor-${visit.id}`);
    this.#logins.set(visit, login);
    await login;
  }

  /** Makes the next request on a caller's connection, by default as a random user. @throws {Error} Unless it succeeds. */
  async request(
    caller: number,
    cookie: string = this.#cookies[Math.floor(Math.random() * this.#cookies.length)]!,
  ): Promise<void> {
    const connection = this.#connections[caller]!;
    const step = this.#requests++ % 20;
    if (step % 10 === 0) this.#missingEvents += this.#sockets.length;
    const { status, body } =
      await (step === 0
        ? connection.send("/api/messages", cookie, { text: "Hello, everybody" })
        : step === 10
        ? connection.send("/api/reports", this.#cookies[0]!, { text: "How many words are these?" })
        : connection.send(`/api/forecasts/city-${Math.floor(Math.random() * CITIES)}`, cookie));
    if (status >= 300) throw new Error(`A request failed with status ${status}: ${body}`);
  }

  /** A new user logs in, opens a socket, and leaves again. */
  async comeAndGo(): Promise<void> {
    const port = this.#ports[this.#requests % this.#ports.length]!;
    using connection = new Connection(port);
    const cookie = await connection.logIn(crypto.randomUUID());
    await connection.send("/api/me", cookie);
    (await openSocket(port, cookie)).close();
    await connection.send("/logout", cookie, {});
  }

  /** Waits until every message and every task's result has reached every socket. */
  async delivered(): Promise<void> {
    if (this.#missingEvents <= 0) return;
    const arrived = new Promise<void>((resolve) => this.#onDelivered = resolve);
    await deadline(arrived, DELIVERY_TIMEOUT_MS).catch(() => {
      throw new Error(`${this.#missingEvents} broadcasts and results did not arrive`);
    });
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.close();
    for (const connection of this.#connections) connection[Symbol.dispose]();
  }
}
