// An Express and Socket.IO application that runs as several copies. It does not know where its
// shared state lives: with-cluster.ts, with-client.ts and with-redis.ts each pass it a Backend.
import { once } from "node:events";
import { createServer } from "node:http";
import process from "node:process";
import { fileURLToPath } from "node:url";
// @ts-types="@types/express"
import express from "express";
import { rateLimit, type Store as RateLimitStore } from "express-rate-limit";
// @ts-types="@types/express-session"
import session from "express-session";
import { Keyv, type KeyvStorageAdapter } from "keyv";
import { Server, type ServerOptions } from "socket.io";

/** What the copies share. */
export interface Backend {
  readonly sessions: session.Store;
  readonly cache: KeyvStorageAdapter;
  /** Unlike the cache, it must not evict. */
  readonly results: KeyvStorageAdapter;
  readonly socketAdapter: ServerOptions["adapter"];
  limits(name: string): RateLimitStore;
  /** Starts a worker, and returns the function that adds a task. */
  tasks<T>(name: string, handle: (data: T) => Promise<void>): (data: T) => Promise<unknown>;
}

interface Login {
  user?: string;
}

interface Report {
  readonly id: string;
  readonly user: string;
  readonly text: string;
}

const MINUTE_MS = 60_000;
const { PORT = "3000", HOST = "127.0.0.1", SESSION_SECRET } = process.env;
const { API_LIMIT = "600", MESSAGE_LIMIT = "10" } = process.env; // a minute, for each user

const loginOf = (request: object) => (request as { session: Login }).session;
const textOf = (value: unknown) => typeof value === "string" ? value.trim().slice(0, 200) : "";

/** Serves the application on `PORT`. */
export async function serve(backend: Backend): Promise<void> {
  if (!SESSION_SECRET) throw new Error("Set SESSION_SECRET, to the same value for every copy");
  const app = express();
  const server = createServer(app);
  // Long polling would need sticky sessions.
  const io = new Server(server, { adapter: backend.socketAdapter, transports: ["websocket"] });
  const cache = new Keyv({ store: backend.cache, namespace: "forecasts", ttl: MINUTE_MS });
  const results = new Keyv({ store: backend.results, namespace: "reports", ttl: MINUTE_MS });
  const sessions = session({
    store: backend.sessions,
    secret: SESSION_SECRET,
    cookie: { maxAge: 30 * MINUTE_MS, sameSite: "strict" },
    rolling: true,
    resave: false,
    saveUninitialized: false,
  });
  const limiter = (name: string, limit: string) =>
    rateLimit({
      store: backend.limits(name),
      windowMs: MINUTE_MS,
      limit: Number(limit),
      keyGenerator: (request) => loginOf(request).user!,
    });
  // A task may run twice, so it only does what is safe to repeat.
  const addReport = backend.tasks<Report>("reports", async ({ id, user, text }) => {
    const report = { id, words: text.split(/\s+/).length, copy: PORT };
    await results.set(`${user}:${id}`, report);
    io.to(`user:${user}`).emit("report", report);
  });

  io.engine.use(sessions);
  io.use((socket, next) => next(loginOf(socket.request).user ? undefined : new Error("Log in")));
  io.on("connection", (socket) => socket.join(`user:${loginOf(socket.request).user}`));

  const page = fileURLToPath(new URL("./index.html", import.meta.url));
  app.get("/", (_request, response) => response.sendFile(page, { dotfiles: "allow" }));
  app.use(express.json(), sessions);
  app.post("/login", (request, response, next) => {
    const user = textOf(request.body?.user); // a real application checks a password
    if (user === "") return void response.sendStatus(400);
    request.session.regenerate((error) => {
      if (error) return next(error);
      loginOf(request).user = user;
      // Left to itself, express-session responds with 200 even if the session could not be saved.
      request.session.save((error) => error ? next(error) : response.json({ user }));
    });
  });
  app.post("/logout", (request, response, next) => {
    request.session.destroy((error) => error ? next(error) : response.json({}));
  });

  app.use(
    "/api",
    (request, response, next) => loginOf(request).user ? next() : response.sendStatus(401),
    limiter("api", API_LIMIT),
  );
  app.get("/api/me", (request, response) => response.json({ user: loginOf(request).user }));
  app.get("/api/forecasts/:city", async (request, response) => {
    const { city } = request.params;
    const cached = await cache.get(city);
    if (cached !== undefined) return void response.json(cached);
    const forecast = { city, celsius: Math.round(Math.random() * 300) / 10, copy: PORT }; // a slow service
    await cache.set(city, forecast);
    response.json(forecast);
  });
  app.post("/api/messages", limiter("messages", MESSAGE_LIMIT), (request, response) => {
    io.emit("message", {
      user: loginOf(request).user,
      text: textOf(request.body?.text),
      copy: PORT,
    });
    response.json({});
  });
  app.post("/api/reports", async (request, response) => {
    const id = crypto.randomUUID();
    await addReport({ id, user: loginOf(request).user!, text: textOf(request.body?.text) });
    response.status(202).json({ id });
  });
  app.get("/api/reports/:id", async (request, response) => {
    const report = await results.get(`${loginOf(request).user}:${request.params.id}`);
    if (report === undefined) response.sendStatus(404);
    else response.json(report);
  });

  await once(server.listen(Number(PORT), HOST), "listening");
  console.log(`Serving http://${HOST}:${PORT}`);
}
